/** The first screen's data, which the server sends once a second to all open pages. */
import { useEffect, useState } from 'preact/hooks'
import type { Now, NowWithHistory, Rates } from '../answers.ts'
import { withLanguage } from './language.ts'
import { SIGN_IN_EVENT } from './request.ts'

export interface Live {
  readonly now: Now | undefined
  /** The oldest first, an hour at most. */
  readonly history: readonly Rates[]
  /** Since when the server has sent nothing; undefined while it does. */
  readonly lostSinceMs: number | undefined
}

const HISTORY_MAX = 3_600
/** The server sends every second, unless a broker takes long to answer. */
const LOST_MS = 12_000

let live: Live = { now: undefined, history: [], lostSinceMs: undefined }
let lastAtMs = Date.now()
const listeners = new Set<(next: Live) => void>()

let isOpen = false

/** Opens the stream of events, once. */
export function openLive(): void {
  if (isOpen) return
  isOpen = true
  connect()
  setInterval(noticeSilence, 1_000)
}

/** The browser connects again by itself, unless the server answers with an error. */
function connect(): void {
  const events = new EventSource(withLanguage('/api/live'))
  events.addEventListener('start', ({ data }: MessageEvent<string>) => {
    const { history, ...now } = JSON.parse(data) as NowWithHistory
    receive(now, history)
  })
  events.addEventListener('now', ({ data }: MessageEvent<string>) => {
    const now = JSON.parse(data) as Now
    receive(now, [...live.history.slice(1 - HISTORY_MAX), now.rates])
  })
  events.addEventListener('signed-out', () => {
    events.close()
    dispatchEvent(new Event(SIGN_IN_EVENT))
  })
  events.addEventListener('error', () => {
    if (live.lostSinceMs === undefined) publish({ ...live, lostSinceMs: lastAtMs })
    if (events.readyState === EventSource.CLOSED) setTimeout(connect, 2_000)
  })
}

/** A server may also be connected and send nothing. */
function noticeSilence(): void {
  const isLost = live.now !== undefined && Date.now() - lastAtMs > LOST_MS
  if (isLost && live.lostSinceMs === undefined) publish({ ...live, lostSinceMs: lastAtMs })
}

export function useLive(): Live {
  const [state, setState] = useState(live)
  useEffect(() => {
    listeners.add(setState)
    setState(live)
    return () => {
      listeners.delete(setState)
    }
  }, [])
  return state
}

function receive(now: Now, history: readonly Rates[]): void {
  lastAtMs = Date.now()
  publish({ now, history, lostSinceMs: undefined })
}

function publish(next: Live): void {
  live = next
  for (const listener of listeners) listener(next)
}
