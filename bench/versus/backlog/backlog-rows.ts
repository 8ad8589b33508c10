/** The rows of consumers that catch up from the disk, each on the local disk and on a slow one. */
import { type BacklogLayout, BROKERS, createRow, type Row, type WorkOf } from '../row.ts'

type Use = Omit<WorkOf<'backlog'>, 'kind' | 'disk'>
type Variant = readonly [id: string, title: string, use: Use, own?: Partial<Row>]

const RARE: BacklogLayout = { name: 'Rare', share: 0.02, messageCount: 12_288, topicCount: 1 }
const LONG = { ...RARE, name: 'Long', messageCount: 10 * RARE.messageCount }
const ALONE = { name: 'Alone', share: 1, messageCount: 256_000, topicCount: 1 }
const TENTH = { name: 'Tenth', share: 0.1, messageCount: 32_000, topicCount: 1 }
const SPARSE = { name: 'Sparse', share: 0.001, messageCount: 1536, topicCount: 1 }
const MANY = { ...ALONE, name: 'Many', topicCount: 250 }
const DUE = { ...RARE, name: 'Due', messageCount: 8192 }

const WITH_CONTROLS = { contenders: [...BROKERS, 'Agena, in memory', 'bare reads'] } as const
const SCALED = { contenders: ['Agena', 'Agena, a tenth'], store: 'long' } as const
const BESIDE = { contenders: ['Agena', 'Agena, no catch-up'], store: 'long' } as const
const DELIVERIES = { layout: LONG, use: 'live', liveWords: ['e2e', '--connections=1'] } as const
/** With stamps, the generator sleeps between its sends. */
const SENDS = { ...DELIVERIES, liveWords: ['send', '--stamp'] } as const

const VARIANTS: readonly Variant[] = [
  ['2', '2 % of the log', { layout: RARE, use: 'pulls' }, { ...WITH_CONTROLS, run: 'usual' }],
  ['100', 'all of the log', { layout: ALONE, use: 'pulls' }, WITH_CONTROLS],
  ['10', '10 % of the log', { layout: TENTH, use: 'pulls' }, WITH_CONTROLS],
  ['0.1', '0.1 % of the log', { layout: SPARSE, use: 'pulls' }, WITH_CONTROLS],
  ['topics', '250 topics at once', { layout: MANY, use: 'pulls' }, WITH_CONTROLS],
  ['timers', 'timers that come due, 2 %', { layout: DUE, use: 'timers' }],
  ['grpc', 'gRPC receive and ack, 2 %', { layout: RARE, use: 'grpc' }],
  ['long', 'ten times the backlog', { layout: LONG, use: 'pulls' }, SCALED],
  ['readers', 'and ten times the readers', { layout: LONG, use: 'pulls', groupCount: 10 }, SCALED],
  ['live', 'deliveries, async flush', DELIVERIES, BESIDE],
  ['synced', 'deliveries, sync flush', DELIVERIES, { ...BESIDE, level: 'sync' }],
  ['sends', 'sends, async flush', SENDS, BESIDE],
  ['flushes', 'sends, sync flush', SENDS, { ...BESIDE, level: 'sync' }],
]

const BACKLOG_DISKS = { local: 'local disk', slow: '1 ms of latency' } as const

export const backlogRows: readonly Row[] = (['local', 'slow'] as const).flatMap((disk) =>
  VARIANTS.map(([id, title, use, own]) =>
    createRow(
      `backlog-${disk}-${id}`,
      `backlog, ${BACKLOG_DISKS[disk]}: ${title}`,
      { kind: 'backlog', disk, ...use },
      { level: 'read', size: '1 KiB', batch: 32, run: 'thorough', ...own },
    ),
  ),
)
