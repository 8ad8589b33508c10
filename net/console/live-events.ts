/** The stream of events that keeps the first screen up to date. */
import type { WebAnswer } from '../web/routes.ts'
import type { Now } from './answers.ts'
import type { ClusterWatch } from './watch/cluster-watch.ts'

/** The same text for all viewers. */
const texts = new WeakMap<Now, string>()

export function liveAnswer(watch: ClusterWatch, signal: AbortSignal): WebAnswer {
  return {
    // Without the last header, nginx buffers the events.
    headers: {
      'content-type': 'text/event-stream',
      'cache-control': 'no-store',
      'x-accel-buffering': 'no',
    },
    body: events(watch, signal),
  }
}

async function* events(watch: ClusterWatch, signal: AbortSignal): AsyncGenerator<string> {
  let newest: Now | undefined
  let wake = (): void => undefined
  watch.follow((now) => {
    newest = now
    wake()
  }, signal)
  signal.addEventListener('abort', () => wake())
  yield eventText('start', await watch.start())
  newest = undefined
  while (!signal.aborted) {
    // A viewer that reads slowly gets the newest look, and misses those in between.
    if (newest !== undefined) {
      const now: Now = newest
      newest = undefined
      let text = texts.get(now)
      if (text === undefined) texts.set(now, (text = eventText('now', now)))
      yield text
    }
    await new Promise<void>((resolve) => {
      wake = resolve
      if (newest !== undefined || signal.aborted) resolve()
    })
  }
}

function eventText(name: string, data: object): string {
  return `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`
}
