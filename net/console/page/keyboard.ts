import { useEffect } from 'preact/hooks'
import { go } from './address.ts'

/** Keys after `g`, and where they go. */
export const PLACES = [
  { key: 'n', to: '/', text: 'Overview' },
  { key: 'g', to: '/groups', text: 'Consumer groups' },
  { key: 't', to: '/topics', text: 'Topics' },
  { key: 'm', to: '/messages', text: 'Messages' },
  { key: 'd', to: '/dead-letters', text: 'Dead letters' },
  { key: 'p', to: '/pending', text: 'Pending' },
  { key: 'b', to: '/brokers', text: 'Brokers' },
  { key: 'a', to: '/access', text: 'Access control' },
] as const

const SECOND_KEY_MS = 1_500

/** `/` goes to the search field, `g t` to the topics, and Escape back. */
export function useShortcuts(): void {
  useEffect(() => {
    let goUntilMs = 0
    const onKey = (event: KeyboardEvent): void => {
      if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return
      if (isWriting(event.target)) return
      if (event.key === '/') {
        event.preventDefault()
        document.getElementById('search')?.focus()
      } else if (event.key === 'Escape') {
        if (location.hash.length > 2) history.back()
      } else if (Date.now() < goUntilMs) {
        goUntilMs = 0
        const place = PLACES.find(({ key }) => key === event.key)
        if (place !== undefined) go(place.to)
      } else if (event.key === 'g') goUntilMs = Date.now() + SECOND_KEY_MS
    }
    addEventListener('keydown', onKey)
    return () => removeEventListener('keydown', onKey)
  }, [])
}

function isWriting(target: EventTarget | null): boolean {
  return target instanceof HTMLElement && /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName)
}
