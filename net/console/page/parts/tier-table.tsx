import type { BrokerRow, TierState } from '../../answers.ts'
import { shortDuration } from '../../text/duration.ts'
import { t } from '../../text/translate.ts'
import { bytes } from '../format.ts'
import { BrokerName, brokerKey, outageText } from './broker-cells.tsx'
import { type Column, Head } from './head.tsx'

const COLUMNS: readonly Column[] = [
  { text: t('Broker') },
  { text: t('Health') },
  { text: t('Stored log'), isNumber: true, isWide: true },
  { text: t('Not uploaded'), isNumber: true, isWide: true },
  { text: t('Upload lag'), isNumber: true },
  { text: t('Location'), isWide: true },
]

/** The running brokers that have a tier. */
export function TierTable({ brokers }: { readonly brokers: readonly BrokerRow[] }) {
  const rows = brokers.filter((one) => one.tier !== undefined && outageText(one) === undefined)
  if (rows.length === 0) return null
  return (
    <section>
      <h2>{t('Tiered storage')}</h2>
      <table class="list">
        <Head columns={COLUMNS} />
        <tbody>
          {rows.map((broker) => (
            <tr key={brokerKey(broker)}>
              <BrokerName broker={broker} />
              <TierCells {...broker.tier!} />
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}

function TierCells({ lag, location, problem, sizeBytes }: TierState) {
  return (
    <>
      <td class={problem === null ? undefined : 'alarm'}>{problem ?? t('healthy')}</td>
      <td class="number wide">{bytes(sizeBytes)}</td>
      <td class="number wide">{lag === null ? '–' : bytes(lag.bytes)}</td>
      <td class="number">{lag === null ? '–' : shortDuration(lag.ms)}</td>
      <td class="wide faint">{location}</td>
    </>
  )
}
