import { KIB } from '../../engine/base/units.ts'
import { backlogRows } from './backlog/backlog-rows.ts'
import { grpcRows, inFlightRow, popRow } from './pop-rows.ts'
import {
  BROKERS,
  createRow,
  type Row,
  RUN_NAMES,
  type RunName,
  rateText,
  sendWords,
  sizeName,
  sizeText,
  USUAL_SEND,
  type WorkOf,
} from './row.ts'
import {
  durableRows,
  featureRows,
  fleetRows,
  groupRows,
  largeBatchRows,
  largeRows,
  longPollRow,
  plainRows,
  producersRow,
  sustainedRow,
  thoroughRows,
  threadRows,
} from './send-rows.ts'

const SIZES = [128, KIB]
const PULLS = { level: 'read', inFlight: '16', batch: 32 } as const
const PULLED_COUNT = 400_000
const BACKLOG_COUNT = 1_000_000
const ROUTES = { kind: 'routes', connections: 16, inFlight: 4 } as const
const STORM = { kind: 'storm', connections: 1000 } as const
const THOROUGH = { size: '', run: 'thorough' } as const
const IDLE = { ...THOROUGH, level: 'idle', store: 'idle', warmUpShare: 0 } as const
const UNUSED = {
  id: 'idle-metrics',
  run: 'usual',
  contenders: ['Agena'],
  hasMetrics: true,
} as const

/** The row whose curves the manual shows. */
export const SWEEP = { id: 'sweep-128', p99LimitMs: 50 } as const

/** The rows of the README, which a run measures first. */
const FIRST_IDS = new Set([
  ...['start-empty', 'send-128-256-async', 'send-128-1-async'],
  ...['producers-256', 'production', 'pull-128'],
])

const allRows: readonly Row[] = [
  createRow('start-empty', 'start', { kind: 'start' }, { level: 'start', size: '', run: 'quick' }),
  ...plainRows('async'),
  ...largeBatchRows,
  producersRow,
  createRow('storm-1000', '1,000 producers connect at once', STORM, { inFlight: '1000' }),
  ...SIZES.map((bytes) => pullRow(bytes, 32)),
  longPollRow,
  ...groupRows,
  sweepRow(),
  pullRow(128, 1024),
  ...[1000, 10_000, 50_000].map(pushRow),
  ...featureRows,
  // The last row of its brokers, since RocketMQ merges the acks a minute later.
  popRow,
  ...fleetRows,
  ...threadRows,
  ...largeRows,
  { ...idleRow('no clients, metrics on', 0, 0), ...UNUSED },
  sustainedRow,
  ...grpcRows(false),
  ...[1, 32].map(consumerRow),
  ...SIZES.flatMap((bytes) => [256, KIB].map((inFlight) => producerRow(bytes, inFlight))),
  ...backlogRows,
  ...plainRows('sync'),
  ...durableRows,
  ...grpcRows(true),
  inFlightRow,
  dueRow('timed-20k', '20,000/s', '--rate=20000 --delay=20s'),
  // Storing a million messages takes RocketMQ some 20 seconds.
  dueRow('timed-1m', '1 M at once', '--rate=1000000 --duration=1s --warmup=0s --delay=90s', 0),
  bothRow(),
  ...thoroughRows,
  startRow('start-2m', 'start, 2 M messages in the store', 2_000_000),
  startRow('start-1m-timed', 'start, 1 M messages wait for their time', 1_000_000, '--delay=24h'),
  createRow('routes', 'route queries', ROUTES, { ...THOROUGH, level: 'read', inFlight: '64' }),
  idleRow('1,000 consumers of one topic', 1),
  idleRow('1,000 consumers of 3,000 topics', 3000),
  ...SIZES.flatMap(appendRows),
]

/** All rows in the order of a run. */
export const rows: readonly Row[] = [
  ...allRows.filter(({ id }) => FIRST_IDS.has(id)),
  ...allRows.filter(({ id }) => !FIRST_IDS.has(id)),
]

/** Without words, the rows of a run. */
export function chooseRows(words: readonly string[], run: RunName): readonly Row[] {
  if (words.length > 0) return rowsNamed(rows, words)
  return rows.filter((row) => RUN_NAMES.indexOf(row.run) <= RUN_NAMES.indexOf(run))
}

/**
 * Chooses rows by id or by the start of the id (`send`, `send-128`).
 * @throws {TypeError} for a word that matches no row
 */
export function rowsNamed<T extends Pick<Row, 'id'>>(all: readonly T[], words: readonly string[]) {
  const ids = all.map(({ id }) => id)
  const named = words.flatMap((word) => {
    const own = ids.includes(word) ? [word] : ids.filter((id) => id.startsWith(`${word}-`))
    if (own.length === 0) throw new TypeError(`no row "${word}": ${ids.join(', ')}`)
    return own
  })
  return all.filter(({ id }) => named.includes(id))
}

/** RocketMQ answers with at most 32 messages, whatever is asked. */
function pullRow(bodyBytes: number, batch: number): Row {
  const id = `pull-${sizeName(bodyBytes)}${batch === PULLS.batch ? '' : `-${batch}`}`
  const topic = `--topic=${id}`
  const work = { kind: 'bench', words: ['consume', topic, `--pull=${batch}`] } as const
  const words = [...sendWords({ ...USUAL_SEND, bodyBytes }), topic]
  return createRow(id, 'pull from memory', work, {
    ...PULLS,
    batch,
    size: sizeText(bodyBytes),
    fill: { words, messageCount: PULLED_COUNT },
    ...(id === 'pull-128' && { run: 'quick', contenders: [...BROKERS, 'minimal server'] }),
    ...(batch > PULLS.batch && { run: 'thorough' }),
  })
}

function pushRow(rate: number): Row {
  const own = { inFlight: rateText(rate), run: rate === 10_000 ? 'quick' : 'thorough' } as const
  return createRow(`e2e-${rate / 1000}k`, 'send to push consumer', { kind: 'push', rate }, own)
}

function sweepRow(): Row {
  const { id, p99LimitMs } = SWEEP
  const title = `highest end-to-end rate with p99 ≤ ${p99LimitMs} ms`
  return createRow(id, title, { kind: 'sweep', p99LimitMs }, { level: 'sustained' })
}

/** The pulled messages were sent before, since a reader at the end would wait for the sender. */
function bothRow(): Row {
  const { work, fill } = pullRow(KIB, PULLS.batch)
  const words = sendWords({ ...USUAL_SEND, bodyBytes: KIB, inFlight: 4 })
  const both = { kind: 'bench', words, beside: (work as WorkOf<'bench'>).words } as const
  const own = { size: sizeText(KIB), inFlight: '64 + 16', run: 'thorough', fill: fill! } as const
  return createRow('both-1k', 'send and pull at the same time (sum)', both, own)
}

function dueRow(id: string, inFlight: string, flags: string, warmUpShare = 0.25): Row {
  const words = ['timed', `--topic=${id}`, ...flags.split(' ')]
  const own = { level: 'timed', inFlight, run: 'thorough', store: 'timed', warmUpShare } as const
  return createRow(id, 'scheduled delivery', { kind: 'bench', words }, own)
}

function consumerRow(batchMax: number): Row {
  const work = { kind: 'client', call: 'consume', batchMax, messageCount: BACKLOG_COUNT } as const
  return createRow(`client-consume-128-${batchMax}`, 'client: push consumer', work, {
    level: 'read',
    batch: batchMax,
    fill: { words: sendWords(USUAL_SEND), messageCount: BACKLOG_COUNT },
    run: batchMax === 1 ? 'usual' : 'thorough',
    store: `consumers of ${batchMax}`,
  })
}

function producerRow(bodyBytes: number, inFlight: number): Row {
  const work = { kind: 'client', call: 'send', bodyBytes, inFlight } as const
  return createRow(`client-send-${sizeName(bodyBytes)}-${inFlight}`, 'client: send', work, {
    size: sizeText(bodyBytes),
    inFlight: String(inFlight),
    // Enough to create the topics.
    fill: { words: sendWords(USUAL_SEND), messageCount: 1000 },
    run: bodyBytes === 128 && inFlight === 256 ? 'usual' : 'thorough',
    store: 'producers',
  })
}

function appendRows(bodyBytes: number): readonly Row[] {
  const work = { kind: 'append', bodyBytes, inFlight: KIB } as const
  const common = { size: sizeText(bodyBytes), inFlight: String(KIB), run: 'thorough' } as const
  return (['async', 'sync'] as const).flatMap((level) =>
    [1, 64].map((batch) => {
      const id = `append-${sizeName(bodyBytes)}${batch > 1 ? '-batch' : ''}-${level}`
      return createRow(id, 'append in process', work, { ...common, level, batch })
    }),
  )
}

function startRow(id: string, title: string, messageCount: number, ...words: string[]): Row {
  const fill = { words: ['send', '--size=128', ...words], messageCount }
  return createRow(id, title, { kind: 'start' }, { level: 'start', run: 'thorough', fill })
}

function idleRow(title: string, topicCount: number, clientCount = 1000): Row {
  const work = { kind: 'idle', clientCount, topicCount } as const
  return createRow(`idle-${topicCount}`, title, work, IDLE)
}
