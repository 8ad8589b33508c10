/** Requests to the console's server. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { t } from '../text/translate.ts'
import { withLanguage } from './language.ts'

/** The server's own words about a failure. */
export class RequestError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

const UNAUTHORIZED = 401
const PREVIEW_EVERY_MS = 3_000

/** What the console itself is. */
export interface About {
  readonly nameServers: string
  readonly isReadOnly: boolean
  /** Of the console's Agena. */
  readonly version: string
  readonly needsUser: boolean
  /** Empty without a user. */
  readonly user: string
}

/** Dispatched on `window` when the server asks for a user. */
export const SIGN_IN_EVENT = 'agena-sign-in'

export function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return request<T>(path, signal === undefined ? {} : { signal })
}

/** Asks the server to change something. Other pages cannot send the header. */
export function act<T>(action: string, body: object): Promise<T> {
  return post<T>(`/api/do/${action}`, body)
}

export function post<T>(path: string, body: object): Promise<T> {
  const headers = { 'content-type': 'application/json', 'x-agena-action': '1' }
  return request<T>(path, { method: 'POST', headers, body: JSON.stringify(body) })
}

async function request<T>(path: string, init: RequestInit): Promise<T> {
  const response = await fetch(withLanguage(path), init).catch((error: unknown) => {
    if (error instanceof DOMException) throw error
    throw new RequestError(0, t('The console is not responding. Check that it is still running.'))
  })
  const text = await response.text()
  if (response.ok) return JSON.parse(text) as T
  if (response.status === UNAUTHORIZED) dispatchEvent(new Event(SIGN_IN_EVENT))
  throw new RequestError(response.status, messageIn(text) ?? `HTTP ${response.status}.`)
}

function messageIn(text: string): string | undefined {
  try {
    const { error } = JSON.parse(text) as { readonly error?: { readonly message?: string } }
    return error?.message
  } catch {
    return undefined
  }
}

export interface Answer<T> {
  readonly value: T | undefined
  readonly error: Error | undefined
  readonly isLoading: boolean
  readonly refresh: () => void
}

/**
 * The answer to a `GET`, asked again `everyMs` after each answer while the page is visible. The
 * last value stays while the next one is loading, but not after a failure: it may be stale.
 */
export function useAnswer<T>(path: string | undefined, everyMs = 0): Answer<T> {
  return useLoaded(path, everyMs, (signal) => get<T>(path ?? '', signal))
}

/** Like {@link useAnswer}, for an action that changes nothing. Without a body it asks nothing. */
export function usePreview<T>(action: string, body: object | undefined): Answer<T> {
  return useLoaded(body && JSON.stringify(body), PREVIEW_EVERY_MS, () => act<T>(action, body ?? {}))
}

/** @param key names what `ask` requests; undefined for nothing */
function useLoaded<T>(
  key: string | undefined,
  everyMs: number,
  ask: (signal: AbortSignal) => Promise<T>,
): Answer<T> {
  const [state, setState] = useState<{ key?: string; value?: T; error?: Error }>({})
  const [round, setRound] = useState(0)
  const [isLoading, setLoading] = useState(false)
  const timer = useRef(0)
  useEffect(() => {
    if (key === undefined) return undefined
    const abort = new AbortController()
    const load = async (): Promise<void> => {
      setLoading(true)
      try {
        const value = await ask(abort.signal)
        if (!abort.signal.aborted) setState({ key, value })
      } catch (error) {
        if (abort.signal.aborted) return
        setState({ key, error: error as Error })
      }
      if (abort.signal.aborted) return
      setLoading(false)
      if (everyMs > 0) timer.current = window.setTimeout(loadVisible, everyMs)
    }
    const loadVisible = (): void => {
      if (document.hidden) timer.current = window.setTimeout(loadVisible, everyMs)
      else void load()
    }
    void load()
    return () => {
      abort.abort()
      clearTimeout(timer.current)
    }
  }, [key, everyMs, round])
  const own = state.key === key ? state : {}
  return {
    value: own.value,
    error: own.error,
    isLoading,
    refresh: () => setRound((last) => last + 1),
  }
}
