/**
 * Makes an exact look-up by key from inexact responses. The index of a broker has only hashes of
 * keys and whole seconds, and a response has only the newest of the candidates. Agena's brokers
 * continue at an offset; RocketMQ's only at a time.
 */

import type { StoredMessage } from './stored-message.ts'

/** The response to one request. */
export interface KeyPage {
  readonly messages: readonly StoredMessage[]
  /** Whether the broker may have left out older candidates. */
  readonly isFull: boolean
  /** The offset before which the next page ends; 0 after the last. RocketMQ names none. */
  readonly nextOffset?: number | undefined
}

/** A look-up on one broker. */
export interface KeySearch {
  readonly fromMs: number
  readonly toMs: number
  readonly countMax: number
  /** Largest number of messages in a response. */
  readonly pageCountMax: number
  readonly hasKey: (message: StoredMessage) => boolean
  readonly readPage: (endMs: number, count: number, beforeOffset: number) => Promise<KeyPage>
  /** Called when one second has more candidates than a page: the others cannot be requested. */
  readonly onGap: (atMs: number) => void
}

/** Resolution of the times in an index. */
const INDEX_STEP_MS = 1_000

/** The newest `countMax` messages with the key in the time range, oldest first. */
export async function searchPages(search: KeySearch): Promise<readonly StoredMessage[]> {
  const { countMax, fromMs, hasKey, pageCountMax, toMs } = search
  const found: StoredMessage[] = []
  const seen = new Set<string>()
  let count = Math.min(countMax, pageCountMax)
  let isAfterGap = false
  let beforeOffset = Number.MAX_SAFE_INTEGER
  for (let endMs = toMs; ; count = pageCountMax) {
    const { isFull, messages, nextOffset } = await search.readPage(endMs, count, beforeOffset)
    const fresh = messages.filter((message) => !seen.has(positionOf(message)))
    for (const message of fresh) {
      const { storeTimestampMs } = message
      seen.add(positionOf(message))
      if (storeTimestampMs >= fromMs && storeTimestampMs <= toMs && hasKey(message)) {
        found.push(message)
      }
    }
    if (nextOffset === 0 || found.length >= countMax) break
    if (nextOffset !== undefined) {
      beforeOffset = nextOffset
      continue
    }
    if (!isFull || (isAfterGap && fresh.length === 0)) break
    if (count < pageCountMax) continue
    const oldestMs = messages.reduce((ms, one) => Math.min(ms, one.storeTimestampMs), endMs)
    if (oldestMs < fromMs) break
    isAfterGap = oldestMs === endMs
    if (isAfterGap) search.onGap(endMs)
    endMs = isAfterGap ? endMs - INDEX_STEP_MS : oldestMs
  }
  return found.sort(byStoreOrder).slice(-countMax)
}

export function byStoreOrder(left: StoredMessage, right: StoredMessage): number {
  return (
    left.storeTimestampMs - right.storeTimestampMs || left.physicalOffset - right.physicalOffset
  )
}

/** The messages of a batch may share one record. */
function positionOf({ physicalOffset, queueOffset }: StoredMessage): string {
  return `${physicalOffset}/${queueOffset}`
}
