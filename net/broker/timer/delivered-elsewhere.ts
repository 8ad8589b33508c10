/**
 * Messages with a delivery time that were delivered by another broker, while this one was away or
 * was a slave. The file `agena/timers-elsewhere` has one line with the range of their slots, in ms
 * since 1970, and the end of their part of the timer topic:
 *
 *     1767225600000 1767225660000 1042
 */
import { join } from 'node:path'
import { readWholeFile } from '../../../engine/file/file-system.ts'
import { replaceStoreFile, storeDisk } from '../../../engine/file/store-writes.ts'

const LINE = /^(\d+) (\d+) (\d+)\n$/

export interface DeliveredElsewhere {
  readonly fromMs: number
  /** All messages of the slots from `fromMs` up to this time, exclusive, are delivered. */
  readonly untilMs: number
  /** Messages from this queue offset on are not. */
  readonly queueOffset: number
}

/** @param workDirectory the store's folder for files that RocketMQ does not know */
export function readDeliveredElsewhere(workDirectory: string): DeliveredElsewhere | undefined {
  const text =
    readWholeFile(storeDisk(workDirectory), pathIn(workDirectory))?.toString('latin1') ?? ''
  const [fromMs, untilMs, queueOffset] = (LINE.exec(text) ?? []).slice(1).map(Number)
  if (fromMs === undefined || untilMs === undefined || queueOffset === undefined) return undefined
  return { fromMs, untilMs, queueOffset }
}

export function saveDeliveredElsewhere(
  workDirectory: string,
  { fromMs, untilMs, queueOffset }: DeliveredElsewhere,
): Promise<void> {
  return replaceStoreFile(pathIn(workDirectory), `${fromMs} ${untilMs} ${queueOffset}\n`)
}

function pathIn(workDirectory: string): string {
  return join(workDirectory, 'timers-elsewhere')
}
