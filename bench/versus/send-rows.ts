/** The rows in which `agena bench send` or `agena bench e2e` runs, and those of many topics. */
import { KIB } from '../../engine/base/units.ts'
import {
  BROKERS,
  BY_THREADS,
  type Contender,
  createRow,
  type Row,
  rateText,
  type SendShape,
  sendWords,
  sizeName,
  sizeText,
  USUAL_SEND,
} from './row.ts'

/** Connections, requests in flight on each, and messages in a request. */
const SPREADS = [
  [16, 16, 1],
  [16, 4, 32],
  [1, 1, 1],
  [16, 4, 1],
  [16, 64, 1],
] as const
/** An open loop must not wait for responses. */
const PACED = { batch: 1, connections: 4, inFlight: 512 }
/** As applications that await each send. */
const AWAITING = { bodyBytes: KIB, batch: 1, inFlight: 1 }
/** Enough to reach every queue, whose first message creates its folder and file. */
const FILL_PER_TOPIC = 12
const OF_SINGLES: readonly Contender[] = ['Agena', 'Agena, fixed mix', 'RocketMQ', 'Redis']
const OF_BATCHES: readonly Contender[] = [...BROKERS, 'Kafka', 'Agena, index off']
const AGAINST_PLAIN: readonly Contender[] = ['Agena', 'Agena, plain send']
const AGAINST_BOTH: readonly Contender[] = [...BROKERS, 'Agena, plain send']
/** A broker of their own, since another would still hash the segments of the rows before. */
const FOLLOWED = { contenders: ['Agena', 'Redis'], store: 'followed' } as const

/** Rows that differ from their neighbours, by id. */
const SPECIAL: Readonly<Record<string, Partial<Row>>> = {
  'send-128-1-async': { run: 'quick' },
  'send-128-256-async': { run: 'quick', contenders: OF_SINGLES, warmUpShare: 1 },
  'send-1k-256-async': { run: 'quick', contenders: [...BROKERS, 'Redis'] },
  'send-1k-1-sync': { run: 'quick' },
  'send-1k-256-sync': { run: 'quick' },
  'batch-128-async': { run: 'quick', contenders: OF_BATCHES, warmUpShare: 0.3 },
  // The servers are warm from the row before, and this one fills the disk fastest.
  'batch-1k-async': { run: 'usual', contenders: OF_BATCHES, warmUpShare: 0.05 },
}

export function plainRows(level: 'async' | 'sync'): readonly Row[] {
  return SPREADS.flatMap(([connections, inFlight, batch]) =>
    [128, KIB].map((bodyBytes) => {
      const size = sizeName(bodyBytes)
      const name = batch > 1 ? `batch-${size}` : `send-${size}-${connections * inFlight}`
      const id = `${name}-${level}`
      const shape = { bodyBytes, batch, connections, inFlight }
      return sendRow(id, 'send', shape, [], { level, run: 'thorough', ...SPECIAL[id] })
    }),
  )
}

/** Connections × sends in flight on each. */
export const DURABLE_SPREADS = ['1x1', '16x1', '256x1', '16x16'] as const
const DURABLE = { level: 'sync', run: 'thorough', durationMsMin: 20_000, roundsMax: 3 } as const
const DURABLE_DISKS = {
  local: ['local disk', { contenders: [...BROKERS, 'RocketMQ, async flush', 'Redis'] }],
  ext4: ['ext4, 1 ms per write', { sendDisk: 'ext4' }],
  xfs: ['XFS, 1 ms per write', { sendDisk: 'xfs' }],
  capped: ['ext4, 1 ms per write, 125 MB/s', { sendDisk: 'capped' }],
} as const

/** Group commit on several disks. The rounds are long enough to include the filling of blocks. */
export const durableRows: readonly Row[] = [
  ...(['local', 'ext4', 'xfs'] as const).flatMap((disk) => [
    ...DURABLE_SPREADS.map((spread) => durableRow(disk, spread)),
    durableRow(disk, '4x512', { rate: 1000 }, 'paced'),
  ]),
  durableRow('capped', '16x16'),
  durableRow('capped', '16x64'),
  durableRow('capped', '16x1', { bodyBytes: 16 * KIB }, '16k'),
]

function durableRow(
  disk: keyof typeof DURABLE_DISKS,
  spread: `${number}x${number}`,
  more: Partial<SendShape> = {},
  name: string = spread,
): Row {
  const [connections, inFlight] = spread.split('x').map(Number) as [number, number]
  const [diskTitle, own] = DURABLE_DISKS[disk]
  const load = more.rate === undefined ? `${connections} × ${inFlight}` : 'to a waiting reader'
  const shape = { ...AWAITING, connections, inFlight, ...more }
  return sendRow(`durable-${disk}-${name}`, `${diskTitle}: ${load}`, shape, [], {
    ...DURABLE,
    ...own,
  })
}

const wordsOfTopics = (count: number) => [`--topic=Many${count}`, `--topics=${count}`, '--queues=4']

export const longPollRow = sendRow(
  'long-poll-10k',
  'send to a long-polling reader',
  { ...PACED, bodyBytes: 128, rate: 10_000 },
  [],
  FOLLOWED,
)

/** Batches as Kafka's own producer builds them: 16 KiB hold about a hundred bare records. */
export const largeBatchRows = (['realistic', 'minimal'] as const).map((mix) => {
  const shape = { bodyBytes: 128, batch: 100, connections: 4, inFlight: 4, mix }
  const contenders = ['Agena', 'Agena, index off', 'Kafka'] as const
  return sendRow(`batch-100-${mix}`, `send, ${mix} mix`, shape, [], { contenders })
})

export const producersRow = sendRow(
  'producers-256',
  'send from 256 producers',
  { ...AWAITING, connections: 256 },
  [],
  { contenders: [...BROKERS, 'minimal server'] },
)

export const groupRows: readonly Row[] = [groupRow(1, 1000), groupRow(20, 500)]

const productionRow = sendRow(
  'production',
  '200 producers, 3 groups, synchronous replication, ACL, TLS',
  { ...AWAITING, connections: 200, groups: 3 },
  [],
  { copies: 'sync', protection: 'acl and tls', warmUpShare: 1 },
)

const GRPC_PRODUCERS = { ...AWAITING, connections: 200, isEncrypted: true }

const WITH_FIXED = { contenders: [...BY_THREADS, 'Agena, 2 threads'] } as const
const PLAIN_AND_TLS = [
  ['', '', {}],
  ['-tls', ', TLS', { protection: 'tls' }],
] as const

/** Without network threads, and as on a large host. Bulk transfers are also forced into threads. */
export const threadRows: readonly Row[] = [
  { ...productionRow, title: 'production' },
  { ...producersRow, title: '256 producers', contenders: BROKERS },
  sendRow('pipelined', '16 × 16 sends of 128 B', USUAL_SEND, [], WITH_FIXED),
  createRow(
    'pulls',
    'pulls of 32 × 128 B',
    { kind: 'bench', words: ['consume', '--topic=Pulled', '--pull=32', '--connections=16'] },
    {
      ...WITH_FIXED,
      level: 'read',
      batch: 32,
      fill: { words: [...sendWords(USUAL_SEND), '--topic=Pulled'], messageCount: 500_000 },
    },
  ),
  sendRow(
    'large',
    '16 sends of 1 MiB',
    { ...AWAITING, bodyBytes: KIB * KIB, connections: 16 },
    [],
    {
      ...WITH_FIXED,
      store: 'large',
    },
  ),
  createRow(
    'grpc',
    '200 gRPC producers, TLS',
    { kind: 'grpc', call: 'send', ...GRPC_PRODUCERS },
    { size: sizeText(KIB), inFlight: '200' },
  ),
  ...PLAIN_AND_TLS.flatMap(([id, title, protection]) => {
    const own = { ...protection, store: 'light' }
    const shapeOf = (connections: number) => ({ ...AWAITING, connections, rate: 500 })
    return [
      sendRow(`light${id}`, `200 light producers${title}`, shapeOf(200), [], own),
      sendRow(`pair${id}`, `one producer and reader${title}`, shapeOf(1), [], own),
    ]
  }),
].map((row) => ({
  ...row,
  id: `threads-${row.id}`,
  contenders: row.contenders === BROKERS ? BY_THREADS : row.contenders,
  run: 'thorough',
  warmUpShare: 1,
}))

export const largeRows: readonly Row[] = [16 * KIB, 128 * KIB, KIB * KIB].map((bodyBytes) => {
  const shape = { bodyBytes, batch: 1, connections: 16, inFlight: 1 }
  return sendRow(`large-${sizeName(bodyBytes)}`, 'large send', shape, [], {
    store: 'large',
    run: 'thorough',
  })
})

/** These have brokers of their own. */
export const fleetRows: readonly Row[] = [
  // With a limit of 20,000 open files, a broker takes only 2,000 connections.
  ...[1900, 5000].map((connections) => {
    const title = `send from ${connections.toLocaleString('en-US')} producers`
    const own = { contenders: ['Agena'], store: 'connections' } as const
    return sendRow(`producers-${connections}`, title, { ...AWAITING, connections }, [], own)
  }),
  sendRow(
    'copied-sync-1k',
    'send with synchronous replication',
    { ...USUAL_SEND, bodyBytes: KIB },
    [],
    {
      copies: 'sync',
    },
  ),
  productionRow,
]

/** RocketMQ does not reach this rate on two cores. Each of its 60 seconds is a sample. */
export const sustainedRow = sendRow(
  'sustained-1k-40k',
  'send to a long-polling reader',
  { ...PACED, bodyBytes: KIB, rate: 40_000 },
  [],
  { level: 'sustained', contenders: ['Agena'], store: 'sustained', roundsMax: 1 },
)

export const featureRows: readonly Row[] = [
  // A message counts when its half is acknowledged. Its commit follows without a response.
  featureRow('transactions', 'send and commit in a transaction', ['--transactional'], {
    warmUpShare: 1,
  }),
  featureRow('signed', 'send with authentication and ACL', [], {
    contenders: AGAINST_PLAIN,
    protection: 'acl',
  }),
  featureRow('tls', 'send over TLS', [], { contenders: AGAINST_PLAIN, protection: 'tls' }),
  featureRow('limited', 'send below a rate limit', [], {
    contenders: AGAINST_PLAIN,
    protection: 'rate limit',
  }),
  // The fast path takes only sends that name their queue.
  featureRow('slow-path', 'send on the slow path', ['--any-queue'], {
    contenders: AGAINST_PLAIN,
    warmUpShare: 1,
  }),
  topicsRow(100, { run: 'usual' }),
  // RocketMQ takes minutes to create the files of so many queues.
  topicsRow(10_000, { contenders: AGAINST_PLAIN, store: 'topics' }),
  // The CPU time includes the entry into the timer wheel, but no delivery.
  featureRow('timed-send', 'send, scheduled for the next day', ['--delay=24h'], {}),
]

export const thoroughRows: readonly Row[] = [
  topicsRow(10_000, { id: 'topics-10000-rocketmq', contenders: BROKERS, store: 'topics' }),
  pullTopicsRow(10_000),
  ...(['async', 'sync'] as const).map((copies) => {
    const id = `copied-${copies}`
    const own = { contenders: BROKERS, copies, store: id, run: 'thorough' } as const
    return featureRow(id, `send with ${copies}hronous replication`, [], own)
  }),
  ...[1, 32].map((batch) => {
    const id = batch > 1 ? 'sustained-1k-batch' : 'sustained-1k'
    const shape = { ...USUAL_SEND, bodyBytes: KIB, batch, inFlight: batch > 1 ? 4 : 16 }
    const own = { level: 'sustained', run: 'thorough', roundsMax: 1, store: id } as const
    return sendRow(id, 'send for 60 s', shape, [], own)
  }),
]

function sendRow(
  id: string,
  title: string,
  shape: SendShape,
  words: readonly string[],
  own: Partial<Row>,
): Row {
  const { bodyBytes, batch, connections, rate } = shape
  const inFlight = rate === undefined ? String(connections * shape.inFlight) : rateText(rate)
  const described = { size: sizeText(bodyBytes), inFlight, batch }
  return createRow(id, title, { kind: 'send', shape, words }, { ...described, ...own })
}

/** The usual send with a feature, beside a plain one. */
function featureRow(id: string, title: string, words: readonly string[], own: Partial<Row>): Row {
  return sendRow(id, title, USUAL_SEND, words, { contenders: AGAINST_BOTH, ...own })
}

function groupRow(groups: number, rate: number): Row {
  const title = `send to long-polling groups: ${groups}`
  const shape = { ...PACED, bodyBytes: KIB, rate, groups }
  return sendRow(`groups-${groups}`, title, shape, [], FOLLOWED)
}

function topicsRow(count: number, own: Partial<Row>): Row {
  const title = `send to ${count.toLocaleString('en-US')} topics of 4 queues`
  const words = wordsOfTopics(count)
  const fill = { words: [...sendWords(USUAL_SEND), ...words], messageCount: count * FILL_PER_TOPIC }
  return featureRow(`topics-${count}`, title, words, { fill, run: 'thorough', ...own })
}

/** Each pull reads another queue, whose messages are in another part of the log. */
function pullTopicsRow(count: number): Row {
  const title = `pull from ${count.toLocaleString('en-US')} topics of 4 queues`
  const topics = wordsOfTopics(count)
  const work = { kind: 'bench', words: ['consume', ...topics, '--pull=32'] } as const
  const fill = { words: [...sendWords(USUAL_SEND), ...topics], messageCount: 4 * 32 * count }
  const own = { level: 'read', inFlight: '16', batch: 32, run: 'thorough' } as const
  return createRow(`topics-${count}-pull`, title, work, { ...own, fill, store: 'topics' })
}
