import { useState } from 'preact/hooks'
import type { SettingChange, SettingRow } from '../../action-answers.ts'
import type { BrokerRow } from '../../answers.ts'
import { shortDuration } from '../../text/duration.ts'
import { t } from '../../text/translate.ts'
import { replaceQuery, useAddress } from '../address.ts'
import { formText } from '../form-text.ts'
import { rate } from '../format.ts'
import { useLive } from '../live.ts'
import { BrokerName, brokerKey, outageText } from '../parts/broker-cells.tsx'
import { Choice } from '../parts/choice.tsx'
import { Confirmed } from '../parts/confirmed.tsx'
import { Failure } from '../parts/failure.tsx'
import { Filter, useFiltered } from '../parts/filter.tsx'
import { type Column, Head } from '../parts/head.tsx'
import { ReplicationTable } from '../parts/replication-table.tsx'
import { TierTable } from '../parts/tier-table.tsx'
import { useAction } from '../parts/use-action.ts'
import { useAnswer } from '../request.ts'

const COLUMNS: readonly Column[] = [
  { text: t('Broker') },
  { text: t('Role'), isWide: true },
  { text: t('In (msg/s)'), isNumber: true },
  { text: t('Out (msg/s)'), isNumber: true },
  { text: t('Disk usage'), isNumber: true },
  { text: t('Oldest message'), isNumber: true, isWide: true },
  { text: t('Busiest thread'), isNumber: true, isWide: true },
  { text: t('Version'), isWide: true },
]

/** Brokers with their throughput, replication state and settings. */
export function BrokersScreen() {
  const { lostSinceMs, now } = useLive()
  const brokers = now?.brokers ?? []
  return (
    <div class={lostSinceMs === undefined ? undefined : 'stale'}>
      <h1>{t('Brokers')}</h1>
      <table class="list">
        <Head columns={COLUMNS} />
        <tbody>
          {brokers.map((broker) => (
            <Broker key={brokerKey(broker)} broker={broker} />
          ))}
        </tbody>
      </table>
      <ReplicationTable brokers={brokers} />
      <TierTable brokers={brokers} />
      <Settings brokers={brokers.filter(({ role }) => role === 'master')} />
    </div>
  )
}

function Broker({ broker }: { readonly broker: BrokerRow }) {
  const {
    busiestThread: busiest,
    diskUsedRatio,
    missingSinceMs,
    oldestMessageMs,
    role,
    version,
  } = broker
  const outage = outageText(broker)
  if (outage !== undefined) {
    return (
      <tr>
        <BrokerName broker={broker} />
        <td colSpan={COLUMNS.length - 1}>
          <span class="alarm">{outage}</span>{' '}
          {missingSinceMs !== null && <Dismiss broker={broker} />}
        </td>
      </tr>
    )
  }
  return (
    <tr>
      <BrokerName broker={broker} />
      <td class="wide">{t(role)}</td>
      <td class="number">{role === 'master' ? rate(broker.receivedPerSecond) : '–'}</td>
      <td class="number">{rate(broker.deliveredPerSecond)}</td>
      <td class="number">
        {diskUsedRatio === null ? '–' : `${Math.round(diskUsedRatio * 100)} %`}
      </td>
      <td class="number wide">{oldestMessageMs === null ? '–' : shortDuration(oldestMessageMs)}</td>
      <td class="number wide">
        {busiest === undefined ? '–' : `${busiest.name} ${Math.round(busiest.utilization * 100)} %`}
      </td>
      <td class="wide faint">{version}</td>
    </tr>
  )
}

function Dismiss({ broker: { address, name } }: { readonly broker: BrokerRow }) {
  const { error, isRunning, run } = useAction('dismiss-broker')
  const dismiss = async (): Promise<void> => {
    await run({ brokerName: name, address })
  }
  return (
    <>
      <Confirmed text={t('Dismiss')} isDisabled={isRunning} run={dismiss} />
      {error !== undefined && <Failure error={error} />}
    </>
  )
}

type View = 'changed' | 'differ' | 'all'

const VIEWS: readonly (readonly [View, string])[] = [
  ['changed', t('Changed from the default')],
  ['differ', t('Different between masters')],
  ['all', t('All')],
]

const SOURCES: Readonly<Record<SettingRow['sources'][string], string>> = {
  default: t('Default'),
  saved: t('Saved in the store'),
  broker: t('Set by the program'),
  option: t('Set by the program'),
  file: t('Settings file'),
  variable: t('Environment variable'),
  flag: t('Command-line flag'),
  temporary: t('Changed until the next start or reload'),
}

function Settings({ brokers }: { readonly brokers: readonly BrokerRow[] }) {
  const { error, refresh, value } = useAnswer<readonly SettingRow[]>('/api/settings')
  const { query } = useAddress()
  // Only Agena's brokers tell their defaults.
  const views = VIEWS.filter(([name]) => {
    if (name === 'changed') return value?.some(({ isChanged }) => isChanged !== null) === true
    return name === 'all' || brokers.length > 1
  })
  const isSearching = (query.get('with') ?? '') !== ''
  const view = isSearching ? 'all' : (query.get('view') ?? views[0]?.[0] ?? 'all')
  const rows = useFiltered(value ?? []).filter((row) => isIn(row, view))
  if (error !== undefined) return <Failure error={error} />
  return (
    <section>
      <header class="title settings-title">
        <h2>{t('Settings')}</h2>
        <Filter label={t('Filter by name')} />
      </header>
      <p class="choices">
        {views.map(([name, text]) => (
          <Choice
            key={name}
            text={text}
            isChosen={name === view}
            choose={() => replaceQuery({ view: name, with: undefined })}
          />
        ))}
      </p>
      <table class="list settings">
        <tbody>
          {rows.map((row) => (
            <Setting key={row.name} row={row} refresh={refresh} />
          ))}
        </tbody>
      </table>
      {value !== undefined && rows.length === 0 && <p class="faint">{t('None.')}</p>}
    </section>
  )
}

function isIn({ differs, isChanged }: SettingRow, view: string): boolean {
  if (view === 'changed') return isChanged === true
  return view !== 'differ' || differs
}

interface SettingProps {
  readonly row: SettingRow
  readonly refresh: () => void
}

function Setting({ refresh, row }: SettingProps) {
  const { differs, isLive, meaning, name, sources, values } = row
  const entries = Object.entries(values)
  const isSplit = differs || new Set(Object.values(sources)).size > 1
  const shown = isSplit ? entries : entries.slice(0, 1)
  return (
    <>
      {shown.map(([brokerName, value], index) => (
        <tr key={brokerName}>
          <th scope="row">
            {index === 0 && <code>{name}</code>}
            {index === 0 && meaning !== '' && (
              <small>
                {meaning} {isLive === false && t('Requires a restart.')}
              </small>
            )}
          </th>
          {isSplit && <td class="faint">{brokerName}</td>}
          <td colSpan={isSplit ? 1 : 2}>
            {isLive === false ? (
              <code class="faint">{value === '' ? '–' : value}</code>
            ) : (
              <Value
                name={name}
                value={value}
                brokerNames={isSplit ? [brokerName] : entries.map(([broker]) => broker)}
                refresh={refresh}
              />
            )}
            {sources[brokerName] !== undefined && <small>{SOURCES[sources[brokerName]]}</small>}
          </td>
        </tr>
      ))}
    </>
  )
}

interface ValueProps {
  readonly name: string
  readonly value: string
  /** Brokers that a change is for. */
  readonly brokerNames: readonly string[]
  readonly refresh: () => void
}

/** A value that becomes a field when it is clicked. */
function Value({ brokerNames, name, refresh, value }: ValueProps) {
  const [isOpen, setOpen] = useState(false)
  const change = useAction<SettingChange>('setting')
  const [warnings, setWarnings] = useState<readonly string[]>([])
  const save = async (next: string): Promise<void> => {
    const told = new Set<string>()
    for (const brokerName of brokerNames) {
      const result = await change.run({ brokerName, name, value: next })
      if (result === undefined) return
      for (const warning of result.warnings) told.add(warning)
    }
    setWarnings([...told])
    setOpen(false)
    refresh()
  }
  if (!isOpen) {
    return (
      <>
        <button type="button" class="plain value" onClick={() => setOpen(true)}>
          <code>{value === '' ? '–' : value}</code>
        </button>
        {warnings.map((warning) => (
          <small key={warning} role="alert">
            {warning}
          </small>
        ))}
      </>
    )
  }
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault()
        void save(formText(new FormData(event.currentTarget), 'value'))
      }}
    >
      <input type="text" name="value" aria-label={name} defaultValue={value} autofocus />{' '}
      <button type="submit" class="plain" disabled={change.isRunning}>
        {t('Save')}
      </button>{' '}
      <button type="button" class="plain faint" onClick={() => setOpen(false)}>
        {t('Cancel')}
      </button>
      {change.error !== undefined && <Failure error={change.error} />}
    </form>
  )
}
