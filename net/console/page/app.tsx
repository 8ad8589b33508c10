import { useEffect, useState } from 'preact/hooks'
import { t } from '../text/translate.ts'
import { type Address, useAddress } from './address.ts'
import { PLACES, useShortcuts } from './keyboard.ts'
import { openLive, useLive } from './live.ts'
import { MissingBrokers } from './parts/missing-brokers.tsx'
import { Rail } from './parts/rail.tsx'
import { Search } from './parts/search.tsx'
import { plainText } from './parts/sentence.tsx'
import { type About, SIGN_IN_EVENT, useAnswer } from './request.ts'
import { screenOf } from './screens/all.tsx'
import { SignIn } from './screens/sign-in.tsx'

const WAIT_MS = 1_000
/** The screens that name missing brokers by themselves. */
const TELL_OF_OUTAGES: ReadonlySet<string | undefined> = new Set([undefined, 'brokers', 'pending'])

export function App() {
  const address = useAddress()
  const [needsUser, setNeedsUser] = useState(false)
  const place = address.path.join('/')
  useShortcuts()
  useEffect(() => {
    scrollTo(0, 0)
    // What had the focus may be gone, and readers of the screen go on with the new content.
    if (place !== '') document.getElementById('main')?.focus({ preventScroll: true })
  }, [place])
  useEffect(() => {
    const onSignIn = (): void => setNeedsUser(true)
    addEventListener(SIGN_IN_EVENT, onSignIn)
    return () => removeEventListener(SIGN_IN_EVENT, onSignIn)
  }, [])
  const about = useAnswer<About>('/api/about')
  const isStranger = needsUser || about.value?.needsUser === true
  useTitle(address, isStranger)
  useLiveUnless(isStranger, about.value !== undefined)
  if (isStranger) return <SignIn />
  return (
    <>
      <a class="skip" href="#main">
        {t('Skip to content')}
      </a>
      <Rail place={address.path[0] ?? ''} about={about.value} />
      <main id="main" tabIndex={-1}>
        <Search />
        {!TELL_OF_OUTAGES.has(address.path[0]) && <MissingBrokers />}
        {screenOf(address)}
      </main>
    </>
  )
}

/**
 * Opens the stream of events, but not for somebody whom the brokers refuse. A broker that hangs
 * must not keep the page from showing that.
 */
function useLiveUnless(isStranger: boolean, isKnown: boolean): void {
  useEffect(() => {
    if (isStranger) return undefined
    const timer = setTimeout(openLive, isKnown ? 0 : WAIT_MS)
    return () => clearTimeout(timer)
  }, [isStranger, isKnown])
}

/** The verdict is in the title, so that a tab in the background tells it, too. */
function useTitle({ path }: Address, isStranger: boolean): void {
  const { lostSinceMs, now } = useLive()
  const first = isStranger ? undefined : now?.findings.find(({ isUrgent }) => isUrgent)
  const name = path[1] ?? PLACES.find(({ to }) => to === `/${path[0]}`)?.text
  const place = name === undefined ? '' : `${name} – `
  const verdict = first === undefined ? `${place}Agena` : `● ${plainText(first.says)}`
  const title = lostSinceMs === undefined || isStranger ? verdict : t('Agena is not responding')
  useEffect(() => {
    document.title = title
    const icon = document.querySelector<HTMLLinkElement>('link[rel=icon]')
    if (icon !== null) icon.href = first === undefined ? '/assets/star.svg' : '/assets/alarm.svg'
  }, [title, first === undefined])
}
