/** The stream of events that keeps the first screen up to date. */
import { within } from '../../engine/base/within.ts'
import type { WebAnswer, WebRequest } from '../web/routes.ts'
import type { Now } from './answers.ts'
import { languageOf } from './request-language.ts'
import type { Session } from './session.ts'
import type { Sessions } from './sessions.ts'
import { type Language } from './text/translate.ts'
import type { ClusterWatch } from './watch/cluster-watch.ts'

/** The same text for all viewers of a language. */
const texts = new WeakMap<Now, Partial<Record<Language, string>>>()

const SIGNED_OUT = eventText('signed-out', {})
/** A broker that hangs must not keep the page from showing that. */
const WAIT_MS_MAX = 1_000

export function liveAnswer(sessions: Sessions, request: WebRequest): WebAnswer {
  return {
    // Without the last header, nginx buffers the events.
    headers: {
      'content-type': 'text/event-stream',
      'cache-control': 'no-store',
      'x-accel-buffering': 'no',
    },
    body: eventsFor(sessions, request),
  }
}

/** Every tab has a stream, so each learns at once that its session has ended. */
async function* eventsFor(sessions: Sessions, request: WebRequest): AsyncGenerator<string> {
  const session = await sessions.sessionOf(request)
  if (session === undefined && (await within(WAIT_MS_MAX, sessions.needsUser()))) {
    yield SIGNED_OUT
    return
  }
  const { watch } = session?.workspace ?? sessions.shared
  const signal = AbortSignal.any([request.signal, ...(session ? [session.signal] : [])])
  if (!signal.aborted) yield* events(watch, languageOf(request), signal, session)
  if (session?.hasEnded) yield SIGNED_OUT
}

async function* events(
  watch: ClusterWatch,
  language: Language,
  signal: AbortSignal,
  session: Session | undefined,
): AsyncGenerator<string> {
  let newest: Now | undefined
  let wake = (): void => undefined
  watch.follow((now) => {
    newest = now
    wake()
  }, signal)
  signal.addEventListener('abort', () => wake())
  yield eventText('start', watch.translated(await watch.start(), language))
  newest = undefined
  while (!signal.aborted) {
    // A viewer that reads slowly gets the newest look, and misses those in between.
    if (newest !== undefined) {
      const now: Now = newest
      newest = undefined
      const known = texts.getOrInsert(now, {})
      known[language] ??= eventText('now', watch.translated(now, language))
      yield known[language]
      await session?.verify()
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
