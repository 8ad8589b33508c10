import type { LogRange, StreamRange } from './log-source.ts'
import type { Pages } from './scan-pages.ts'

/** Streams by their ids, which count from 0. */
export interface NumberedStreams {
  readonly count: number
  topicOf(id: number): string
  nameOf(id: number): string
  minOffset(id: number): number
  nextOffset(id: number): number
}

const PAGE_COUNT = 1000

/** @param id -1 for a stream that does not exist */
export function rangeOfStream(streams: NumberedStreams, id: number): LogRange {
  if (id < 0) return { minOffset: 0, maxOffset: 0 }
  return { minOffset: streams.minOffset(id), maxOffset: streams.nextOffset(id) }
}

/**
 * The streams of a topic that have had a message.
 * @param use runs a step when the streams can be read
 */
export async function* listStreams(
  topic: string,
  use: <T>(step: (streams: NumberedStreams) => T) => Promise<T>,
): Pages<StreamRange> {
  const count = await use((streams) => streams.count)
  for (let first = 0; first < count; first += PAGE_COUNT) {
    yield await use((streams) => {
      const page: StreamRange[] = []
      for (let id = first; id < Math.min(count, first + PAGE_COUNT); id += 1) {
        if (streams.topicOf(id) !== topic || streams.nextOffset(id) === 0) continue
        page.push({ topic, stream: streams.nameOf(id), ...rangeOfStream(streams, id) })
      }
      return page
    })
  }
}
