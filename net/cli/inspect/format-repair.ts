import type { NewLog } from '../../../engine/store/new-log.ts'
import type { RepairCut, StoreRepair } from '../../../engine/store/store-repair.ts'

/** The damage, and the changes that were made or would be. */
export function formatRepair(
  { cut, damages, durableOffset, problems }: StoreRepair,
  { isDryRun }: { readonly isDryRun: boolean },
): string {
  const lines = [
    `the log was on the disk up to ${durableOffset}`,
    ...problems.map((problem) => `CORRUPT: ${problem}`),
    ...damages.flatMap(({ endOffset, found, offset, path, position }) => [
      `CORRUPT: ${path} from byte ${position} on: ${found}`,
      `  ${endOffset - offset} bytes of the log, ${offset} to ${endOffset}`,
    ]),
    ...(cut === undefined ? [] : describeCut(cut)),
  ]
  if (cut === undefined && problems.length === 0) {
    lines.push(
      damages.length === 0
        ? 'nothing to repair'
        : 'nothing to repair: a start reads the corrupt part only to build queues or the index ' +
            'again (--all cuts the log there)',
    )
  } else lines.push(isDryRun ? 'dry run: nothing was changed' : 'repaired')
  return `${lines.join('\n')}\n`
}

/** The files that were set aside for a new log, or would be. */
export function formatNewLog(
  { folder, moved, copied, hadTier }: NewLog,
  { isDryRun }: { readonly isDryRun: boolean },
): string {
  const next = hadTier
    ? 'the next start restores the log from the tier; without one, it begins a new log'
    : 'the next start begins a new log'
  const lines = [
    ...moved.map((path) => `${path} goes to ${folder}`),
    ...copied.map((path) => `a copy of ${path} goes to ${folder}`),
    isDryRun ? 'dry run: nothing was changed' : next,
  ]
  return `${lines.join('\n')}\n`
}

function describeCut(cut: RepairCut): string[] {
  const { keptAs, lostRecords, offset, segmentsAside } = cut
  const lost = [...lostRecords].map(([topic, count]) => `${topic} ${count}`)
  return [
    `the log is cut at ${offset}`,
    ...(keptAs === undefined ? [] : [`  the rest of its segment is kept as ${keptAs}`]),
    ...segmentsAside.map((path) => `  ${path} is moved to the folder agena`),
    lost.length === 0
      ? '  no whole record follows'
      : `  whole records after it, which are removed too: ${lost.join(', ')}`,
    ...describePositions(cut),
  ]
}

function describePositions({ lostPositions }: RepairCut): string[] {
  if (lostPositions === undefined) return []
  const lines = lostPositions.map(({ name, before, after }) => {
    const position = `  position ${JSON.stringify(name)}`
    if (after === undefined) return `${position} is removed: it was ${before}`
    if (before === undefined) return `${position} was removed, and returns as ${after}`
    return `${position} returns from ${before} to ${after}`
  })
  return [...lines, '  any change of a position in the corrupt part is lost, and cannot be listed']
}
