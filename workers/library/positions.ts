/** The library's calls for named positions. kept-positions.ts stores them. */
import { isMap } from 'node:util/types'
import { systemErrorCode } from '../../engine/base/errors.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import {
  foldPositions,
  POSITIONS_TOPIC,
  type PositionChanges,
  type SavedPositions,
} from '../retention/kept-positions.ts'
import { checkOffset, invalid, isRecord } from './arguments.ts'
import type { LogSource } from './log-source.ts'
import { planScan } from './scan-options.ts'
import { type Pages, scanPages } from './scan-pages.ts'

export function checkPositionName(name: unknown): string {
  if (typeof name === 'string' && name !== '') return name
  throw invalid('the name of a position', name, 'a text that is not empty')
}

export function checkPositions(positions: unknown = {}): PositionChanges {
  const isList = isMap(positions)
  if (!isList && !isRecord(positions)) throw invalid('positions', positions, 'an object or a Map')
  const entries: [unknown, unknown][] = isList ? [...positions] : Object.entries(positions)
  return entries.map(([name, value]) => [
    checkPositionName(name),
    value === null ? null : checkOffset(`position ${String(name)}`, value),
  ])
}

/** @throws {StoreError} as a scan */
export async function loadPositions(
  source: LogSource,
  layout: StoreLayout,
  durable: boolean,
): Promise<SavedPositions> {
  const plan = planScan({ topic: POSITIONS_TOPIC, reverse: true }, durable)
  try {
    return await foldPositions(scanPages(source, plan), layout)
  } catch (error) {
    if (systemErrorCode(error) !== 'STORE_RECORD_CORRUPT') throw error
    // A page also has older records than those that count.
    return foldPositions(oneByOne(source, durable), layout)
  }
}

/** The records with positions, newest first. */
async function* oneByOne(source: LogSource, durable: boolean): Pages {
  const queue = { topic: POSITIONS_TOPIC, queueId: 0 }
  const { minOffset, maxOffset } = await source.readable({ queue, durable })
  for (let to = maxOffset; to > minOffset; to -= 1) {
    yield* scanPages(source, planScan({ ...queue, from: to - 1, to }, durable))
  }
}
