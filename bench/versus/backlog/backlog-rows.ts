/** The rows of consumers that catch up: from the local disk, a slow one, capped ones and memory. */
import { alignUp, KIB } from '../../../engine/base/units.ts'
import {
  type BacklogLayout,
  BROKERS,
  createRow,
  type Row,
  sizeName,
  sizeText,
  type WorkOf,
} from '../row.ts'
import { CAPPED_DISKS, type CappedDisk } from '../sides/side.ts'
import { QUEUE_COUNT } from './cold-store.ts'

type Use = Omit<WorkOf<'backlog'>, 'kind' | 'disk'>
type Variant = readonly [id: string, title: string, use: Use, own?: Partial<Row>]

const RARE: BacklogLayout = {
  name: 'Rare',
  bodyBytes: KIB,
  share: 0.02,
  messageCount: 12_288,
  topicCount: 1,
}
const LONG = { ...RARE, name: 'Long', messageCount: 10 * RARE.messageCount }
/** At half the speed of a fast disk, it still outlasts a round of live messages. */
const LONGER = { ...RARE, name: 'Longer', messageCount: 2 * LONG.messageCount }
const ALONE = { ...RARE, name: 'Alone', share: 1, messageCount: 256_000 }
const TENTH = { ...RARE, name: 'Tenth', share: 0.1, messageCount: 32_000 }
/** The catch-up of {@link TENTH} ends within a fifth of a second. */
const LONG_TENTH = { ...TENTH, name: 'LongTenth', messageCount: 10 * TENTH.messageCount }
const SPARSE = { ...RARE, name: 'Sparse', share: 0.001, messageCount: 1536 }
const MANY = { ...ALONE, name: 'Many', topicCount: 250 }
const DUE = { ...RARE, name: 'Due', messageCount: 8192 }

const WITH_CONTROLS = { contenders: [...BROKERS, 'Agena, in memory', 'bare reads'] } as const
/** For figures that can double from one round to the next. */
const VARYING = { roundsFactor: 3 } as const
const DENSE = { ...WITH_CONTROLS, ...VARYING } as const
const SCALED = { contenders: ['Agena', 'Agena, a tenth'], store: 'long' } as const
const BESIDE = { contenders: ['Agena', 'Agena, no catch-up'], store: 'long' } as const
const SYNCED = { ...BESIDE, level: 'sync' } as const
const DELIVERIES = { layout: LONG, use: 'live', liveWords: ['e2e', '--connections=1'] } as const
/** With stamps, the generator sleeps between its sends. */
const SENDS = { ...DELIVERIES, liveWords: ['send', '--stamp'] } as const

const VARIANTS: readonly Variant[] = [
  ['2', '2 % of the log', { layout: RARE, use: 'pulls' }, { ...WITH_CONTROLS, run: 'usual' }],
  ['100', 'all of the log', { layout: ALONE, use: 'pulls' }, DENSE],
  ['10', '10 % of the log', { layout: TENTH, use: 'pulls' }, DENSE],
  ['0.1', '0.1 % of the log', { layout: SPARSE, use: 'pulls' }, WITH_CONTROLS],
  ['topics', '250 topics at once', { layout: MANY, use: 'pulls' }, DENSE],
  ['timers', 'timers that come due, 2 %', { layout: DUE, use: 'timers' }],
  ['grpc', 'gRPC receive and ack, 2 %', { layout: RARE, use: 'grpc' }],
]
/** A slow disk keeps its stores in memory, so the rows of one large store follow each other. */
const LARGE_VARIANTS: readonly Variant[] = [
  ['long', 'ten times the backlog', { layout: LONG, use: 'pulls' }, SCALED],
  ['readers', 'and ten times the readers', { layout: LONG, use: 'pulls', groupCount: 10 }, SCALED],
  ['live', 'deliveries, async flush', DELIVERIES, BESIDE],
  ['sends', 'sends, async flush', SENDS, BESIDE],
  ['synced', 'deliveries, sync flush', DELIVERIES, { ...SYNCED, ...VARYING }],
  ['flushes', 'sends, sync flush', SENDS, SYNCED],
]
/** A control for `synced`: with the flushes of a slow disk, its 16 sends in flight are too few. */
const DEEP: Variant = [
  'deep',
  'deliveries, sync flush, 64 in flight',
  { ...DELIVERIES, liveWords: [...DELIVERIES.liveWords, '--in-flight=64'] },
  { ...SYNCED, ...VARYING },
]

const BACKLOG_DISKS = { local: 'local disk', slow: '1 ms of latency' } as const

/** A rate that RocketMQ reaches too, and a backlog that lasts 12 s at that rate. */
const PACED = {
  ...DELIVERIES,
  layout: { ...RARE, name: 'Paced', messageCount: 3 * RARE.messageCount },
  catchUpRate: 3_000,
} as const
/** Reading all of a backlog's log takes this long on a capped disk. */
const CAPPED_SECONDS = 4
/** Here it matters less that a catch-up begins by learning the disk's limits. */
const LONG_CAPPED_SECONDS = 20
/** Each contender reads its backlog twice, and the slowest at a quarter of the best rate. */
const LONG_CAPPED_ROUND_MS_MAX = 300_000
/** A full pull for each queue. */
const ROUND_COUNT = 128

export const backlogRows: readonly Row[] = [
  ...(['local', 'slow'] as const).flatMap((disk) => [
    ...VARIANTS.map((variant) => variantRow(disk, variant)),
    ...(['async', 'sync'] as const).map((flush) =>
      backlogRow(
        `paced-${disk}-${flush}`,
        `${BACKLOG_DISKS[disk]}: deliveries, ${flush} flush`,
        { disk, ...PACED },
        flush === 'sync' ? { ...VARYING, level: flush } : VARYING,
      ),
    ),
    ...LARGE_VARIANTS.map((variant) => variantRow(disk, variant)),
  ]),
  variantRow('slow', DEEP),
  backlogRow(
    'local-tenfold',
    `${BACKLOG_DISKS.local}: 10 %, ten times the backlog`,
    { disk: 'local', layout: LONG_TENTH, use: 'pulls' },
    { ...DENSE, contenders: BROKERS, store: 'tenfold' },
  ),
  ...denseRows('touched', 'touched memory', { disk: 'local', isMemoryTouched: true }),
  ...denseRows('ahead', 'large read-ahead', { disk: 'ahead' }),
  ...[ALONE, MANY].map(memoryRow),
  ...(['3000-iops', '100-iops'] as const).flatMap((disk) =>
    [KIB, 16 * KIB].flatMap((bodyBytes) =>
      [2, 20].map((percent) => cappedRow(disk, bodyBytes, percent)),
    ),
  ),
  ...[KIB, 16 * KIB].map(longCappedRow),
]

function backlogRow(
  id: string,
  title: string,
  work: Omit<WorkOf<'backlog'>, 'kind'>,
  own: Partial<Row> = {},
): Row {
  const size = sizeText(work.layout.bodyBytes)
  const common = { level: 'read', size, batch: 32, run: 'thorough' } as const
  const backlog = { kind: 'backlog', ...work } as const
  return createRow(`backlog-${id}`, `backlog, ${title}`, backlog, { ...common, ...own })
}

function variantRow(disk: keyof typeof BACKLOG_DISKS, [id, title, use, own]: Variant): Row {
  const layout = disk === 'local' && use.use === 'live' ? LONGER : use.layout
  const work = { disk, ...use, layout }
  return backlogRow(`${disk}-${id}`, `${BACKLOG_DISKS[disk]}: ${title}`, work, own)
}

/** The dense rows again, under another condition. */
function denseRows(
  family: string,
  name: string,
  condition: Pick<WorkOf<'backlog'>, 'disk' | 'isMemoryTouched'>,
): Row[] {
  const own = { ...DENSE, contenders: BROKERS }
  return VARIANTS.filter((variant) => variant[3] === DENSE).map(([id, title, use]) =>
    backlogRow(`${family}-${id}`, `${name}: ${title}`, { ...condition, ...use }, own),
  )
}

function memoryRow(layout: BacklogLayout): Row {
  const queueCount = QUEUE_COUNT * layout.topicCount
  const work = { disk: 'local', layout, use: 'pulls from memory' } as const
  const title = `from memory: ${queueCount.toLocaleString('en-US')} queues`
  return backlogRow(`memory-${queueCount}`, title, work, VARYING)
}

function longCappedRow(bodyBytes: number): Row {
  const row = cappedRow('100-iops', bodyBytes, 20, LONG_CAPPED_SECONDS)
  const title = `${row.title}, for ${LONG_CAPPED_SECONDS} s`
  const id = row.id.replace('capped', 'capped-long')
  return { ...row, id, title, roundsMax: 1, roundMsMax: LONG_CAPPED_ROUND_MS_MAX }
}

function cappedRow(
  disk: CappedDisk,
  bodyBytes: number,
  percent: number,
  seconds = CAPPED_SECONDS,
): Row {
  const { bytesPerSecond, requestsPerSecond } = CAPPED_DISKS[disk]
  const [id, share] = [`${sizeName(bodyBytes)}-${percent}`, percent / 100]
  const count = (seconds * bytesPerSecond * share) / bodyBytes
  const messageCount = alignUp(count, ROUND_COUNT)
  const layout = { name: `Capped-${id}-${seconds}`, bodyBytes, share, messageCount, topicCount: 1 }
  const limits = `${bytesPerSecond / 1e6} MB/s, ${requestsPerSecond.toLocaleString('en-US')} IOPS`
  const title = `${limits}: ${sizeText(bodyBytes)}, ${percent} % of the log`
  return backlogRow(`capped-${disk}-${id}`, title, { disk, layout, use: 'pulls' })
}
