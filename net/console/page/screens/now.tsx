import { useState } from 'preact/hooks'
import type { BrokerRow, Finding, Now, Rates } from '../../answers.ts'
import { shortDuration } from '../../text/duration.ts'
import { sentence, t } from '../../text/translate.ts'
import { bytes, clock, compact, milliseconds, rate } from '../format.ts'
import { useLive } from '../live.ts'
import { Bar } from '../parts/bar.tsx'
import { BrokerName, brokerKey, outageText } from '../parts/broker-cells.tsx'
import { Choice } from '../parts/choice.tsx'
import { GroupTable } from '../parts/group-table.tsx'
import { FindingLine, Steps, Words } from '../parts/sentence.tsx'
import { Trend } from '../parts/trend.tsx'
import { FirstSteps } from './first-steps.tsx'

const TEN_MINUTES_MS = 600_000
const HOUR_MS = 3_600_000
const SPANS = [
  { ms: TEN_MINUTES_MS, text: t('Last 10 minutes') },
  { ms: HOUR_MS, text: t('Last hour') },
] as const
/** A complete history may begin a few polls after the start of its span. */
const UNNOTICED_MS = 10_000
/** RocketMQ refuses messages from 90 % on, unless it is set otherwise. */
const DISK_ALARM = 0.85
/** The lowest bucket of the brokers' latency histogram. */
const RESOLUTION_MS = 0.1

/** The first screen: does anything need me? */
export function NowScreen() {
  const { history, lostSinceMs, now } = useLive()
  const [spanMs, setSpanMs] = useState(TEN_MINUTES_MS)
  if (now === undefined) {
    const isLost = lostSinceMs !== undefined
    return (
      <h1 class="says faint">{isLost ? t('The console is not responding.') : t('Connecting …')}</h1>
    )
  }
  return (
    <div class={lostSinceMs === undefined ? undefined : 'stale'}>
      {lostSinceMs === undefined ? <Verdict now={now} /> : <Lost sinceMs={lostSinceMs} />}
      <section aria-label={t('Throughput and latency')} class="trends">
        <Trend
          label={t('In (msg/s)')}
          history={history}
          read={({ receivedPerSecond }) => receivedPerSecond}
          write={rate}
          tick={compact}
          spanMs={spanMs}
        />
        <Trend
          label={t('Out (msg/s)')}
          history={history}
          read={({ deliveredPerSecond }) => deliveredPerSecond}
          write={rate}
          tick={compact}
          spanMs={spanMs}
        />
        <Trend
          label={t('Write latency p99')}
          history={history}
          read={({ writeP99Ms }) => writeP99Ms}
          write={(ms) => (ms < RESOLUTION_MS ? `< ${RESOLUTION_MS} ms` : milliseconds(ms))}
          tick={(ms) => (ms < 1000 ? `${compact(ms)} ms` : `${compact(ms / 1000)} s`)}
          spanMs={spanMs}
        />
        <p class="span">
          {SPANS.map(({ ms, text }) => (
            <Choice key={ms} text={text} isChosen={spanMs === ms} choose={() => setSpanMs(ms)} />
          ))}
          <Coverage history={history} spanMs={spanMs} />
        </p>
      </section>
      {now.groupCount > 0 && <GroupTable now={now} />}
      {now.groupCount === 0 && now.findings.length === 0 && <FirstSteps />}
      <Disks brokers={now.brokers} />
    </div>
  )
}

/** Explains charts that begin later than their span. */
function Coverage({
  history,
  spanMs,
}: {
  readonly history: readonly Rates[]
  readonly spanMs: number
}) {
  const fromMs = (history.at(-1)?.atMs ?? 0) - spanMs
  const first = history.find(({ atMs }) => atMs >= fromMs)
  if (first === undefined || first.atMs - fromMs < UNNOTICED_MS) return null
  const time = clock(first.atMs)
  return (
    <span class="faint">
      {t('Data since {time}: the console records only while a page is open.', { time })}
    </span>
  )
}

/** Old news must not look like new ones. */
function Lost({ sinceMs }: { readonly sinceMs: number }) {
  return (
    <header class="verdict">
      <h1 class="says">
        <Words
          sentence={sentence('The console <has not responded> since {time}.', {
            time: clock(sinceMs),
          })}
        />
      </h1>
      <p class="detail">{t('The figures below are stale. The page keeps reconnecting.')}</p>
    </header>
  )
}

function Verdict({ now: { calm, findings } }: { readonly now: Now }) {
  const [first, ...others] = findings
  if (first === undefined) {
    return (
      <header class="verdict">
        <h1 class="says">
          <Words sentence={calm} />
        </h1>
      </header>
    )
  }
  return (
    <header class="verdict" aria-live="polite">
      <h1 class="says" key={first.key}>
        <Words sentence={first.says} />
      </h1>
      <p class="detail">
        <Words sentence={first.detail} />
      </p>
      <Steps steps={first.steps} />
      {others.length > 0 && <Others findings={others} />}
    </header>
  )
}

const OTHERS_MAX = 4

function Others({ findings }: { readonly findings: readonly Finding[] }) {
  const [isOpen, setOpen] = useState(false)
  const shown = isOpen ? findings : findings.slice(0, OTHERS_MAX)
  const leftCount = findings.length - shown.length
  return (
    <>
      <ul class="findings">
        {shown.map((finding) => (
          <FindingLine key={finding.key} finding={finding} />
        ))}
      </ul>
      {leftCount > 0 && (
        <button type="button" class="plain" onClick={() => setOpen(true)}>
          {t('{count} more', { count: leftCount })}
        </button>
      )}
    </>
  )
}

function Disks({ brokers }: { readonly brokers: readonly BrokerRow[] }) {
  return (
    <section>
      <h2>{t('Disk usage')}</h2>
      <table class="disks">
        <tbody>
          {brokers.map((broker) => (
            <Disk key={brokerKey(broker)} broker={broker} />
          ))}
        </tbody>
      </table>
    </section>
  )
}

function Disk({ broker }: { readonly broker: BrokerRow }) {
  const { diskFreeBytes, diskFullInMs, diskUsedRatio, oldestMessageMs } = broker
  const outage = outageText(broker)
  if (outage !== undefined || diskUsedRatio === null) {
    return (
      <tr>
        <BrokerName broker={broker} />
        <td colSpan={3} class={outage === undefined ? 'faint' : 'alarm'}>
          {outage ?? t('unknown')}
        </td>
      </tr>
    )
  }
  return (
    <tr>
      <BrokerName broker={broker} />
      <td class="bar">
        <Bar share={diskUsedRatio} isAlarm={diskUsedRatio >= DISK_ALARM} />
      </td>
      <td>
        {t('{percent} % used', { percent: Math.round(diskUsedRatio * 100) })}
        {diskFreeBytes !== null && (
          <span class="faint">{t(', {size} free', { size: bytes(diskFreeBytes) })}</span>
        )}
      </td>
      <td class="faint wide">
        {diskFullInMs !== null &&
          t('full in {duration} if nothing expires', { duration: shortDuration(diskFullInMs) })}
        {diskFullInMs !== null && oldestMessageMs !== null && ' · '}
        {oldestMessageMs !== null &&
          t('oldest message {age}', { age: shortDuration(oldestMessageMs) })}
      </td>
    </tr>
  )
}
