import { listed, t } from '../../text/translate.ts'
import { useLive } from '../live.ts'

/** Warns that a screen lacks the topics, groups and messages of some brokers. */
export function MissingBrokers() {
  const names = useLive().now?.unreported ?? []
  if (names.length === 0) return null
  return (
    <p class="failure missing" role="status">
      {t('This page lacks the data of {brokers}.', { brokers: listed(names) })}{' '}
      <a href="#/">{t('Go to the overview')}</a>
    </p>
  )
}

/** The heading of a list, whose count is no total while a broker is missing from it. */
export function CountHeading({ some }: { readonly some: string }) {
  const isPartial = (useLive().now?.unreported.length ?? 0) > 0
  return <h1>{isPartial ? t('At least {some}', { some }) : some}</h1>
}
