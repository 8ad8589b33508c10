import type { FileSystem } from '../file/file-system.ts'
import { findSegment, type StoreLayout } from '../file/store-layout.ts'
import type { LogDamage } from '../log/log-verify.ts'
import { type StoredRange, storedRangesIn } from './stored-ranges.ts'

/** Damage with its place on the disk and the affected messages. */
export interface DamageReport extends LogDamage {
  readonly file: string
  /** Position of the first damaged byte in the file. */
  readonly position: number
  /** According to the queues, since the log itself is damaged. */
  readonly messages: readonly StoredRange[]
}

/** @param startOffset start of the damaged segment */
export function reportDamage(
  files: FileSystem,
  layout: StoreLayout,
  startOffset: number,
  damage: LogDamage,
): DamageReport {
  return {
    ...damage,
    file: findSegment(files, layout.logFolders, startOffset),
    position: damage.offset - startOffset,
    messages: storedRangesIn(files, layout, damage.offset, damage.endOffset),
  }
}

/** Maximum number of queues to list. Others are only counted. */
const QUEUES_LISTED_MAX = 20

/** Describes the damage in one line. */
export function describeDamage({ file, position, ...damage }: DamageReport): string {
  const { kind, offset, endOffset, found, messages } = damage
  const listed = messages.slice(0, QUEUES_LISTED_MAX).map(describeRange)
  if (messages.length > listed.length) listed.push(`${messages.length - listed.length} more queues`)
  const lost = kind === 'record' ? 'lost' : 'in it'
  const ranges = listed.length === 0 ? '' : `; ${lost}: ${listed.join(', ')}`
  return (
    `${file} is corrupt from byte ${position} on: ${found}, ` +
    `${endOffset - offset} bytes of the log, ${offset} to ${endOffset}${ranges}`
  )
}

/** Describes the messages of one queue. */
export function describeRange({ topic, queueId, fromOffset, toOffset }: StoredRange): string {
  const count = toOffset - fromOffset
  const messages = count === 1 ? '1 message' : `${count} messages`
  return `topic ${topic}, queue ${queueId}, offsets ${fromOffset} to ${toOffset - 1} (${messages})`
}
