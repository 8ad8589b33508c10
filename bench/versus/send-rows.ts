/** The rows in which `agena bench send` runs alone. */
import { KIB } from '../../engine/base/units.ts'
import { BROKERS, type Contender, type Row, type SendShape, sizeName, sizeText } from './row.ts'

type Flush = 'async' | 'sync'

const SIZES = [128, KIB]
/** Connections, and requests in flight on each. */
const SPREADS = [
  [1, 1],
  [16, 4],
  [16, 16],
  [16, 64],
] as const
/** 128 B, 256 in flight. */
export const USUAL_SEND: SendShape = { bodyBytes: 128, batch: 1, connections: 16, inFlight: 16 }
/** Enough to reach every queue, whose first message creates its folder and file. */
const FILL_PER_TOPIC = 12
const OF_SINGLES: readonly Contender[] = ['Agena', 'Agena, fixed mix', 'RocketMQ', 'Redis']
const OF_BATCHES: readonly Contender[] = [...BROKERS, 'Kafka', 'Agena, index off']
const AGAINST_PLAIN: readonly Contender[] = ['Agena', 'Agena, plain send']
const AGAINST_BOTH: readonly Contender[] = [...BROKERS, 'Agena, plain send']

/** Rows that differ from their neighbours, by id. */
const SPECIAL: Readonly<Record<string, Partial<Row>>> = {
  'send-128-1-async': { run: 'quick', isMinor: true },
  'send-128-256-async': {
    run: 'quick',
    contenders: OF_SINGLES,
  },
  'send-1k-256-async': { run: 'quick', isMinor: true, contenders: OF_SINGLES },
  'send-1k-1-sync': { run: 'quick', isMinor: true },
  'send-1k-256-sync': { run: 'quick', isMinor: true },
  'batch-128-async': { run: 'quick', isMinor: true, contenders: OF_BATCHES },
  'batch-1k-async': {
    run: 'usual',
    isMinor: true,
    contenders: OF_BATCHES,
  },
}

export const sendRows: readonly Row[] = [
  ...(['async', 'sync'] as const).flatMap((flush) => [...singleRows(flush), ...batchRows(flush)]),
  // A message counts when its half is acknowledged. Its commit follows without a response.
  featureRow('transactions', 'send and commit in a transaction', ['--transactional'], {
    contenders: AGAINST_BOTH,
    isMinor: true,
  }),
  featureRow('signed', 'send with authentication and ACL', [], {
    protection: 'acl',
    isMinor: true,
  }),
  featureRow('tls', 'send over TLS', [], { protection: 'tls', isMinor: true }),
  ...(['async', 'sync'] as const).map((copies) => {
    const title = `send with ${copies === 'sync' ? 'synchronous' : 'asynchronous'} replication`
    const id = `copied-${copies}`
    const run = 'thorough'
    return featureRow(id, title, [], { contenders: BROKERS, copies, store: id, isMinor: true, run })
  }),
  topicsRow('topics-100', 100, { contenders: AGAINST_BOTH }),
  topicsRow('topics-10000', 10_000, { store: 'topics', run: 'thorough' }),
  // RocketMQ takes minutes to create the files of so many queues.
  topicsRow('topics-10000-rocketmq', 10_000, {
    contenders: BROKERS,
    store: 'topics',
    run: 'thorough',
  }),
]

/** The CPU time includes the entry into the timer wheel, but no delivery. */
export const scheduledSendRow = featureRow(
  'timed-send',
  'send, scheduled for the next day',
  ['--delay', '24h'],
  { contenders: AGAINST_BOTH, isMinor: true },
)

export function wordsOfTopics(count: number): readonly string[] {
  return ['--topic', `Many${count}`, '--topics', String(count), '--queues', '4']
}

function singleRows(flush: Flush): readonly Row[] {
  return SIZES.flatMap((bodyBytes) =>
    SPREADS.map(([connections, inFlight]) => {
      const id = `send-${sizeName(bodyBytes)}-${connections * inFlight}-${flush}`
      return plainRow(id, flush, { bodyBytes, batch: 1, connections, inFlight })
    }),
  )
}

function batchRows(flush: Flush): readonly Row[] {
  return SIZES.map((bodyBytes) => {
    const shape = { bodyBytes, batch: 32, connections: 16, inFlight: 4 }
    return plainRow(`batch-${sizeName(bodyBytes)}-${flush}`, flush, shape)
  })
}

function plainRow(id: string, flush: Flush, shape: SendShape): Row {
  return {
    id,
    title: 'send',
    level: flush,
    size: sizeText(shape.bodyBytes),
    inFlight: String(shape.connections * shape.inFlight),
    batch: shape.batch,
    work: { kind: 'send', shape, words: [] },
    contenders: BROKERS,
    run: 'thorough',
    ...SPECIAL[id],
  }
}

/** The usual send with a feature, beside a plain one. */
function featureRow(id: string, title: string, words: readonly string[], own: Partial<Row>): Row {
  const work = { kind: 'send', shape: USUAL_SEND, words } as const
  return {
    ...plainRow(id, 'async', USUAL_SEND),
    title,
    work,
    contenders: AGAINST_PLAIN,
    run: 'usual',
    ...own,
  }
}

function topicsRow(id: string, count: number, own: Partial<Row>): Row {
  const title = `send to ${count.toLocaleString('en-US')} topics of 4 queues`
  const words = wordsOfTopics(count)
  const work = {
    kind: 'send',
    shape: USUAL_SEND,
    words,
    fillCount: count * FILL_PER_TOPIC,
  } as const
  return featureRow(id, title, words, { isMinor: true, work, ...own })
}
