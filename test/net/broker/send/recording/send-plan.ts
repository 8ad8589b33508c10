/** Generates the seeded sends of the Java, Go and Agena programs. */
import type { Credentials } from '../../../../../net/client/index.ts'
import { SeededRandom } from '../../../../helpers/seeded-random.ts'
import type { Decision, SendKind, SendMode } from '../captures.ts'

export interface PlannedMessage {
  readonly topic: string
  readonly keys: readonly string[]
  readonly tags: string | undefined
  readonly properties: Readonly<Record<string, string>>
  readonly flag: number
  readonly body: string
}

/** One send request. Only a batch has several messages. */
export interface PlannedSend {
  readonly mode: SendMode
  /** Chooses the queue of an ordered send. */
  readonly shardingKey: string
  readonly messages: readonly PlannedMessage[]
}

/** The input of a client program. */
export interface SendPlan {
  readonly nameServer: string
  readonly credentials: Credentials | undefined
  readonly sends: readonly PlannedSend[]
}

/** The Spring Boot application uses the same topics. */
export const TOPICS = [
  'OrderCreated',
  'order-payment_result',
  'TP_LOGISTICS_TRACKING_EVENT_CN_HANGZHOU_PROD',
  'im',
]
/** Far enough ahead that a replay always schedules the message. */
export const FUTURE_MS = Date.UTC(2080, 0, 1)
const PAST_MS = Date.UTC(2024, 0, 1)
const HOUR_MS = 3_600_000

const GROUPS = ['order-service', 'PID_PAYMENT_GATEWAY_PRODUCER', 'g1']
const TRANSACTION_GROUP = 'order-tx-producer'
const COUNTS: readonly (readonly [SendKind, number])[] = [
  ['sync', 90],
  ['async', 55],
  ['oneway', 20],
  ['ordered', 20],
  ['batch', 15],
  ['delayed', 30],
  ['transaction', 20],
]
const DECISIONS: readonly Decision[] = ['commit', 'rollback', 'commit', 'commitOnCheck', 'commit']
const TAGS = ['A', 'paid', 'TagCreate', 'REFUND_REQUESTED_BY_CUSTOMER', '已发货', '退款-部分', '🎁']
const CITIES = ['杭州', '北京市朝阳区', '乌鲁木齐', 'München', 'São Paulo', '東京都渋谷区']
const GOODS = ['龙井茶 250g', '机械键盘', 'USB-C cable 2 m', '儿童绘本《小王子》', 'Café crème ☕']
const NOTES = [
  '请放门口，谢谢 🙏',
  '👨‍👩‍👧 家庭装',
  'a<b && c>d',
  '第一行\r\n第二行\t完',
  '𠮷野家\u2028',
]
const AGENTS = ['okhttp/4.12.0', 'Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X)']

export function planSends(seed: number): readonly PlannedSend[] {
  const random = new SeededRandom(seed)
  let sequence = 0
  const modes = COUNTS.flatMap(([kind, count]) =>
    Array.from({ length: count }, (_, index) => modeOf(random, kind, index)),
  )
  const shuffled = modes
    .map((mode) => ({ mode, rank: random.below(2 ** 30) }))
    .toSorted((a, b) => a.rank - b.rank)
  return shuffled.map(({ mode }) => {
    const topic = random.pick(TOPICS)
    const length = mode.kind === 'batch' ? 2 + random.below(5) : 1
    const messages = Array.from({ length }, () => messageOf(random, topic, sequence++))
    return { mode, shardingKey: `用户-${random.below(20)}`, messages }
  })
}

function modeOf(random: SeededRandom, kind: SendKind, index: number): SendMode {
  if (kind === 'transaction') {
    return { kind, group: TRANSACTION_GROUP, decision: DECISIONS[index % DECISIONS.length]! }
  }
  const group = random.pick(GROUPS)
  if (kind !== 'delayed') return { kind, group }
  const times = [
    { delayLevel: 1 + random.below(18) },
    { delayMs: HOUR_MS + random.below(40 * HOUR_MS) },
    { deliverAtMs: FUTURE_MS + random.below(24 * HOUR_MS) },
    { delayLevel: 1 + random.below(18) },
    { delaySeconds: 1_800 + random.below(86_400) },
    { deliverAtMs: (index < 6 ? PAST_MS : FUTURE_MS) + random.below(HOUR_MS) },
  ]
  return { kind, group, ...times[index % times.length] }
}

function messageOf(random: SeededRandom, topic: string, sequence: number): PlannedMessage {
  // Snowflake ids, which exceed 2^53.
  const orderId = String((1_870_000_000n << 30n) + BigInt(sequence * 4_194_304 + random.below(99)))
  const allKeys = [orderId, `订单-${sequence}`, `u${random.below(10 ** (1 + random.below(6)))}`]
  const keys = allKeys.filter(() => random.below(2) === 0)
  const tags = random.below(6) === 0 ? undefined : random.pick(TAGS)
  const flag = random.below(10) === 0 ? random.pick([1, 42, -1, 2 ** 31 - 1]) : 0
  const itemCount = sequence % 50 === 7 ? 100 + random.below(200) : random.pick([0, 0, 1, 1, 3, 12])
  const item = () => ({ name: random.pick(GOODS), count: 1 + random.below(3), currency: 'CNY' })
  const items = Array.from({ length: itemCount }, item)
  const body = random.below(20) === 0 ? String(sequence) : JSON.stringify({ orderId, items })
  return { topic, keys, tags, flag, properties: propertiesOf(random, orderId), body }
}

function propertiesOf(random: SeededRandom, orderId: string): Record<string, string> {
  const hex = (bytes: number): string => random.bytes(bytes).toString('hex')
  const all: [string, string][] = [
    ['orderId', orderId],
    ['traceparent', `00-${hex(16)}-${hex(8)}-01`],
    ['tracestate', `shop=${random.below(100)},edge=t61rcWkgMzE`],
    ['v', String(random.below(10))],
    ['amount', (random.below(10 ** (1 + random.below(6))) / 100).toFixed(2)],
    ['city', random.pick(CITIES)],
    ['收货备注', random.pick(NOTES)],
    [
      'ext',
      JSON.stringify({ path: 'C:\\orders\\new', note: `"${random.pick(GOODS)}"\n` }, null, 1),
    ],
    ['X-Forwarded-User-Agent', random.pick(AGENTS)],
    ['callback_url', `https://shop.example/pay?id=${random.below(1_000)}&lang=zh-CN`],
    ['tenant.id', random.pick(['-9223372036854775808', '9223372036854775807', '7'])],
    [`attr_${random.below(30)}`, 'x'.repeat(1 + random.below(random.pick([4, 40, 300])))],
    ['coupon', random.pick(['', 'NEW-USER', '满 100 减 20', ' padded '])],
  ]
  const count = random.pick([0, 0, 1, 1, 2, 2, 3, 3, 4, 5, 6, 8, 10])
  const chosen = Array.from({ length: count }, () => all.splice(random.below(all.length), 1)[0]!)
  return Object.fromEntries(chosen)
}
