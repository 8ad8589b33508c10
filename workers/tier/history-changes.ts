/** What a history becomes when it loses messages. */
import { type History, queueKeyOf, type TierQueue } from '../../engine/tier/manifest.ts'
import type { HistoryIndex } from './history-index.ts'

/** Without the segments before an offset. */
export async function startingAt(index: HistoryIndex, startOffset: number): Promise<History> {
  const { history } = index
  const queues: TierQueue[] = []
  for (const queue of history.queues) {
    queues.push({ ...queue, minOffset: await index.readableOffsetAt(queue, startOffset) })
  }
  return {
    ...history,
    startOffset,
    queues,
    segments: history.segments.filter((segment) => segment.startOffset >= startOffset),
    clockSteps: history.clockSteps.filter((step) => step > startOffset),
  }
}

/** Without the segments from an offset on. */
export async function endingAt(index: HistoryIndex, endOffset: number): Promise<History> {
  const { history } = index
  const queues: TierQueue[] = []
  for (const queue of history.queues) {
    if (queue.lastRecordOffset < endOffset) queues.push(queue)
    else if (queue.sinceOffset < endOffset || queue.minOffset > 0) {
      const end = await index.offsetAt(queue, endOffset)
      const minOffset = Math.min(queue.minOffset, end)
      queues.push({
        ...queue,
        minOffset,
        endOffset: end,
        lastRecordOffset: endOffset - 1,
        lastMs: 0,
      })
    }
  }
  const segments = history.segments.filter((segment) => segment.endOffset <= endOffset)
  return { ...history, queues, segments }
}

/**
 * With the last segment of `grown`, whose other content is that of an earlier `history`. Messages
 * that have left that meanwhile stay away.
 */
export function withLastSegment(history: History, grown: History): History {
  const segment = grown.segments.at(-1)!
  const known = new Map(history.queues.map((queue) => [queueKeyOf(queue), queue]))
  const queues = grown.queues.map((queue) => {
    const now = known.get(queueKeyOf(queue))
    const hasMoved = now?.sinceOffset === queue.sinceOffset && now.minOffset > queue.minOffset
    return hasMoved ? { ...queue, minOffset: now.minOffset } : queue
  })
  const clockSteps = grown.clockSteps.filter((step) => step > history.startOffset)
  return { ...history, segments: [...history.segments, segment], queues, clockSteps }
}

/** Without the queues of deleted topics. It is the same object if that changes nothing. */
export function withDeletions(history: History, deletions: History['deletions']): History {
  const untilOffsets = new Map(history.deletions)
  const news = deletions.filter(([topic, offset]) => offset > (untilOffsets.get(topic) ?? 0))
  for (const [topic, offset] of news) untilOffsets.set(topic, offset)
  const queues = history.queues.filter(
    ({ topic, lastRecordOffset }) => lastRecordOffset >= (untilOffsets.get(topic) ?? 0),
  )
  if (news.length === 0 && queues.length === history.queues.length) return history
  return { ...history, queues, deletions: [...untilOffsets] }
}

/**
 * Without the messages of some topics before the start of a segment. It is the same object if that
 * changes nothing.
 */
export async function withoutSpent(
  index: HistoryIndex,
  spentOffsets: ReadonlyMap<string, number>,
): Promise<History> {
  const { history } = index
  let { queues } = history
  for (const [at, queue] of history.queues.entries()) {
    const spentOffset = spentOffsets.get(queue.topic)
    const minOffset =
      spentOffset === undefined ? 0 : await index.readableOffsetAt(queue, spentOffset)
    if (minOffset > queue.minOffset) queues = queues.with(at, { ...queue, minOffset })
  }
  return queues === history.queues ? history : { ...history, queues }
}
