import { KIB } from '../../engine/base/units.ts'
import { clientRows } from './client-rows.ts'
import { popRows } from './pop-rows.ts'
import {
  type AppendShape,
  BROKERS,
  type Contender,
  type Fill,
  type Row,
  RUN_NAMES,
  type RunName,
  sendLoad,
  sizeName,
  sizeText,
} from './row.ts'
import { scheduledSendRow, sendRows, USUAL_SEND, wordsOfTopics } from './send-rows.ts'

const LIBRARIES: readonly Contender[] = [...BROKERS, 'lmdb', 'classic-level', 'write stream']
const SIZES = [128, KIB]
const FLUSHES = ['async', 'sync'] as const
const FILL_COUNT = 400_000
const COLD_COUNT = 400_000
const SUSTAINED_MS = 60_000
const SUSTAINED_ROUNDS = 1
const IDLE_MS = 60_000
const IDLE_COUNT = 1000
/** 32 messages, as many as a pull requests, for each of the 40,000 queues. */
const MANY_COUNT = 1_280_000

/** The row whose curves the README shows. */
export const SWEEP = { id: 'sweep-128', p99LimitMs: 50 } as const

/** All rows. */
export const rows: readonly Row[] = [
  ...sendRows,
  sweepRow(),
  ...SIZES.map(pullRow),
  ...popRows,
  ...[1000, 10_000, 50_000].map(endToEndRow),
  bothRow(),
  routeRow(),
  pullTopicsRow(10_000),
  ...[1, 32].map(sustainedRow),
  coldRow(),
  ...FLUSHES.flatMap(appendRows),
  // The last row of its brokers, since its messages stay in their timers.
  scheduledSendRow,
  dueRow('timed-20k', 'thorough', '20,000/s', ['--rate', '20000', '--delay', '20s']),
  // Storing a million messages takes RocketMQ some 20 seconds.
  dueRow('timed-1m', 'thorough', '1 M for one second', [
    ...['--rate', '1000000', '--duration', '1s', '--warmup', '0s', '--delay', '90s'],
  ]),
  ...[0, 2_000_000].map(startRow),
  startWaitingRow(),
  ...[1, 3000].map(idleRow),
  ...clientRows,
]

/**
 * Chooses rows by id or by the start of the id (`send`, `send-128`). Without words, it returns the
 * rows of a run.
 * @throws {TypeError} for a word that matches no row
 */
export function chooseRows(words: readonly string[], run: RunName): readonly Row[] {
  if (words.length === 0)
    return rows.filter((row) => RUN_NAMES.indexOf(row.run) <= RUN_NAMES.indexOf(run))
  for (const word of words) {
    if (rows.some(({ id }) => isNamed(id, word))) continue
    throw new TypeError(`no row "${word}": ${rows.map(({ id }) => id).join(', ')}`)
  }
  return rows.filter(({ id }) => words.some((word) => isNamed(id, word)))
}

function isNamed(id: string, word: string): boolean {
  return rows.some((row) => row.id === word) ? id === word : id.startsWith(`${word}-`)
}

function fillOf(bodyBytes: number, topicWords: readonly string[], messageCount: number): Fill {
  const limits = ['--count', String(messageCount), '--warmup', '0s']
  const load = sendLoad({ ...USUAL_SEND, bodyBytes }, [...topicWords, ...limits])
  return { load, topicWords, messageCount }
}

function pullRow(bytes: number): Row {
  const topic = ['--topic', `Pull-${sizeName(bytes)}`]
  return {
    id: `pull-${sizeName(bytes)}`,
    title: 'pull from memory',
    level: 'read',
    size: sizeText(bytes),
    inFlight: '16',
    batch: 32,
    work: {
      kind: 'broker',
      fill: fillOf(bytes, topic, FILL_COUNT),
      loads: [{ benchmark: 'consume', words: [...topic, '--pull', '32'] }],
    },
    contenders: BROKERS,
    run: bytes === 128 ? 'quick' : 'usual',
    isMinor: true,
  }
}

function coldRow(): Row {
  return {
    id: 'cold-1k',
    title: 'pull from disk',
    level: 'read',
    size: sizeText(KIB),
    inFlight: '16',
    batch: 32,
    work: { kind: 'cold', bodyBytes: KIB, messageCount: COLD_COUNT },
    contenders: BROKERS,
    run: 'usual',
    isMinor: true,
  }
}

function endToEndRow(rate: number): Row {
  return {
    id: `e2e-${rate / 1000}k`,
    title: 'send to push consumer',
    level: 'async',
    size: sizeText(128),
    inFlight: `${rate.toLocaleString('en-US')}/s`,
    batch: 1,
    work: { kind: 'push', rate, bodyBytes: 128 },
    contenders: BROKERS,
    run: rate === 10_000 ? 'quick' : 'thorough',
    isMinor: true,
  }
}

function sweepRow(): Row {
  return {
    id: SWEEP.id,
    title: `highest end-to-end rate with p99 ≤ ${SWEEP.p99LimitMs} ms`,
    level: 'async',
    size: sizeText(128),
    inFlight: '',
    batch: 1,
    work: { kind: 'sweep', bodyBytes: 128, p99LimitMs: SWEEP.p99LimitMs },
    contenders: BROKERS,
    run: 'usual',
    isMinor: true,
    // Each step takes half of it.
    durationMs: 4000,
    firstWarmUpShare: 0.5,
  }
}

/** The pulled messages were sent before, since a reader at the end would wait for the sender. */
function bothRow(): Row {
  const topic = ['--topic', 'Both']
  return {
    id: 'both-1k',
    title: 'send and pull at the same time (sum)',
    level: 'async',
    size: sizeText(KIB),
    inFlight: '64 + 16',
    batch: 1,
    work: {
      kind: 'broker',
      fill: fillOf(KIB, topic, FILL_COUNT),
      loads: [
        sendLoad({ ...USUAL_SEND, bodyBytes: KIB, inFlight: 4 }, topic),
        { benchmark: 'consume', words: [...topic, '--pull', '32'] },
      ],
    },
    contenders: BROKERS,
    run: 'thorough',
  }
}

function routeRow(): Row {
  return {
    id: 'routes',
    title: 'route queries',
    level: 'read',
    size: '',
    inFlight: '64',
    batch: 1,
    work: { kind: 'routes', connections: 16, inFlight: 4 },
    contenders: BROKERS,
    run: 'thorough',
    firstWarmUpShare: 1,
  }
}

function sustainedRow(batch: number): Row {
  const isBatch = batch > 1
  const load = sendLoad({ ...USUAL_SEND, bodyBytes: KIB, batch, inFlight: isBatch ? 4 : 16 })
  const id = isBatch ? 'sustained-1k-batch' : 'sustained-1k'
  return {
    id,
    title: 'send for 60 s',
    level: 'sustained',
    size: sizeText(KIB),
    inFlight: isBatch ? '64' : '256',
    batch,
    work: { kind: 'sustained', load },
    contenders: BROKERS,
    run: 'thorough',
    durationMs: SUSTAINED_MS,
    roundsMax: SUSTAINED_ROUNDS,
    store: id,
  }
}

function dueRow(id: string, run: RunName, due: string, words: readonly string[]): Row {
  const { words: sendWords } = sendLoad(USUAL_SEND)
  return {
    id,
    title: 'scheduled delivery',
    level: 'timed',
    size: sizeText(128),
    inFlight: due,
    batch: 1,
    work: {
      kind: 'broker',
      loads: [{ benchmark: 'timed', words: [...sendWords, '--topic', id, ...words] }],
    },
    contenders: BROKERS,
    run,
    isMinor: true,
    store: 'timed',
  }
}

/** Each pull reads another queue, whose messages are in another part of the log. */
function pullTopicsRow(count: number): Row {
  const topics = wordsOfTopics(count)
  return {
    id: `topics-${count}-pull`,
    title: `pull from ${count.toLocaleString('en-US')} topics of 4 queues`,
    level: 'read',
    size: sizeText(128),
    inFlight: '16',
    batch: 32,
    work: {
      kind: 'broker',
      fill: fillOf(128, topics, MANY_COUNT),
      loads: [{ benchmark: 'consume', words: [...topics, '--pull', '32'] }],
    },
    contenders: BROKERS,
    run: 'thorough',
    isMinor: true,
    store: 'topics',
  }
}

function appendRows(flush: 'async' | 'sync'): readonly Row[] {
  const shapes = SIZES.flatMap((bodyBytes) =>
    [1, 64].map((batch): AppendShape => ({ bodyBytes, batch, inFlight: KIB, flush })),
  )
  return shapes.map((append) => {
    const id = `append-${sizeName(append.bodyBytes)}${append.batch > 1 ? '-batch' : ''}-${flush}`
    return {
      id,
      title: 'append in process',
      level: flush,
      size: sizeText(append.bodyBytes),
      inFlight: String(append.inFlight),
      batch: append.batch,
      work: { kind: 'append', append },
      contenders: LIBRARIES,
      run: 'thorough',
      isMinor: true,
    }
  })
}

function startRow(messageCount: number): Row {
  const isEmpty = messageCount === 0
  return {
    id: isEmpty ? 'start-empty' : 'start-2m',
    title: isEmpty ? 'start, empty store' : 'start, 2 M messages in the store',
    level: 'start',
    size: isEmpty ? '' : sizeText(128),
    inFlight: '',
    batch: 1,
    work: { kind: 'start', messageCount, words: ['--size', '128'] },
    contenders: BROKERS,
    run: isEmpty ? 'quick' : 'thorough',
    isMinor: true,
  }
}

function startWaitingRow(): Row {
  return {
    ...startRow(1_000_000),
    id: 'start-1m-timed',
    title: 'start, 1 M messages wait for their time',
    work: { kind: 'start', messageCount: 1_000_000, words: ['--size', '128', '--delay', '24h'] },
  }
}

function idleRow(topicCount: number): Row {
  const clients = IDLE_COUNT.toLocaleString('en-US')
  const topics = topicCount === 1 ? 'one topic' : `${topicCount.toLocaleString('en-US')} topics`
  return {
    id: `idle-${topicCount}`,
    title: `${clients} consumers of ${topics}`,
    level: 'idle',
    size: '',
    inFlight: '',
    batch: 1,
    work: { kind: 'idle', clientCount: IDLE_COUNT, topicCount },
    contenders: BROKERS,
    run: 'thorough',
    isMinor: true,
    durationMs: IDLE_MS,
    store: 'idle',
  }
}
