import { join } from 'node:path'
import { counted } from '../../../engine/base/printable.ts'
import { type DamageReport, describeRange } from '../../../engine/verify/damage-report.ts'
import type { VerificationReport } from './verification-report.ts'

/** The report as text. */
export function formatVerification(report: VerificationReport): string {
  const { startError } = report
  const lines = [
    ...report.damages.flatMap(damageLines),
    ...queueLines(report),
    ...indexLines(report),
    ...report.streamFaults.map(({ topic, stream, isGap, found }) => {
      const name = JSON.stringify(stream)
      return `${isGap ? 'CORRUPT' : 'NOTE'}: the stream ${name} of ${topic} ${found}`
    }),
    ...tailLines(report),
    ...report.corruptFiles.map(({ file, isDamage, consequence }) => {
      return `${isDamage ? 'CORRUPT' : 'NOTE'}: ${file} cannot be read: ${consequence}`
    }),
    ...report.notes.map((note) => `NOTE: ${note}`),
    ...(startError ? [`A start fails: ${startError.message} (${startError.code})`] : []),
    summary(report),
    report.isDamaged ? 'DAMAGED' : startError ? 'DOES NOT START' : 'no corruption',
  ]
  return `${lines.join('\n')}\n`
}

function damageLines(damage: DamageReport): string[] {
  const { kind, file, position, offset, endOffset, found, messages } = damage
  const verb = kind === 'record' ? 'lost' : 'in it'
  return [
    `CORRUPT: ${file} from byte ${position} on: ${found}`,
    `  ${endOffset - offset} bytes of the log, ${offset} to ${endOffset}`,
    ...messages.map((range) => `  ${verb}: ${describeRange(range)}`),
  ]
}

function queueLines({ directory, queueDamages, queueDamageCount }: VerificationReport): string[] {
  if (queueDamageCount === 0) return []
  const lines = queueDamages.map((damage) => {
    const { topic, queueId, queueOffset, physicalOffset, found, isOfRecord } = damage
    const place = `topic ${topic}, queue ${queueId}, offset ${queueOffset}`
    if (isOfRecord) return `CORRUPT: the record at ${physicalOffset} wrongly says it is ${place}`
    return `CORRUPT: ${place} should lead to the record at ${physicalOffset}: ${found}`
  })
  lines.push(...moreLines(queueDamageCount - queueDamages.length))
  const folder = join(directory, 'consumequeue')
  lines.push(
    hasWrongRecord(queueDamages)
      ? `Keep ${folder}: a rebuild would trust such a record, and can hide the later messages of ` +
          'its queue. Restore its segment from a backup or a replica, or skip the message.'
      : `Queues are built from the log: without ${folder} the next start rebuilds them.`,
  )
  return lines
}

function hasWrongRecord(damages: VerificationReport['queueDamages']): boolean {
  return damages.some(({ isOfRecord }) => isOfRecord)
}

function indexLines(report: VerificationReport): string[] {
  const { directory, indexDamages, indexDamageCount } = report
  if (indexDamageCount === 0) return []
  const lines = indexDamages.map(({ file, entry, physicalOffset, found }) => {
    return `CORRUPT: ${file} has for entry ${entry}, of the record at ${physicalOffset}: ${found}`
  })
  lines.push(...moreLines(indexDamageCount - indexDamages.length))
  if (hasWrongRecord(report.queueDamages)) return lines
  const folders = `${join(directory, 'index')} and ${join(directory, 'consumequeue')}`
  lines.push(`The index is built from the log: without ${folders} the next start rebuilds it.`)
  return lines
}

function moreLines(count: number): string[] {
  return count > 0 ? [`  and ${count} more`] : []
}

function tailLines({ tornTail }: VerificationReport): string[] {
  if (tornTail === undefined) return []
  const { file, position, found } = tornTail
  return [
    `NOTE: ${file} ends at byte ${position} with ${found}, a torn write: the next start cuts it`,
  ]
}

function summary(report: VerificationReport): string {
  const { segmentCount, hashedSegmentCount, recordCount } = report
  const parts = [`${segmentCount} segments`]
  if (hashedSegmentCount > 0) parts.push(`${hashedSegmentCount} of them by the hashes of all bytes`)
  if (recordCount > 0 || hashedSegmentCount < segmentCount)
    parts.push(counted(recordCount, 'record'))
  if (report.areQueuesVerified) parts.push('their places in the queues')
  if (report.isIndexVerified) parts.push('the index')
  return parts.join(', ')
}
