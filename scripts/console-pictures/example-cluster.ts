/** What an example cluster answers, for the pictures of the manual. */
import type { MovePreview, PositionHistory } from '../../net/console/action-answers.ts'
import type { BrokerRow, GroupRow, Now, NowWithHistory, Rates } from '../../net/console/answers.ts'
import type { ConsumerRow, GroupDetail, QueueRow } from '../../net/console/group-answers.ts'
import type { MessageDetail } from '../../net/console/message-answers.ts'

/** The time at which the pictures were taken, for the browser. */
export const NOW_MS = Date.UTC(2027, 2, 1, 14, 16, 20)
const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
const STUCK_MS = NOW_MS - 14 * MINUTE_MS

const billing = { text: 'billing', to: '/groups/billing' }
const orders = { text: 'Orders', to: '/topics/Orders' }
const late = (text: string) => ({ text, isAlarm: true })

function group(name: string, topic: string, figures: Partial<GroupRow> = {}): GroupRow {
  return {
    name,
    topics: [topic],
    behindMs: 1200,
    waitingCount: 31,
    arrivesPerSecond: 480,
    consumesPerSecond: 481,
    doneInMs: 1000,
    isInTrouble: false,
    isFailing: false,
    isOvertaken: false,
    ...figures,
  }
}

const billingRow = group('billing', 'Orders', {
  behindMs: NOW_MS - STUCK_MS,
  waitingCount: 403_212,
  consumesPerSecond: 0,
  doneInMs: -1,
  isInTrouble: true,
})

/** A calm load with some waves in it. */
function ratesAt(atMs: number): Rates {
  const wave = (periodMs: number) => Math.sin((2 * Math.PI * atMs) / periodMs)
  const noise = ((atMs / 1000) * 7919) % 97
  const isBusy = atMs > NOW_MS - 7 * MINUTE_MS && atMs < NOW_MS - 6.6 * MINUTE_MS
  return {
    atMs,
    receivedPerSecond: 12_400 + 1500 * wave(8 * MINUTE_MS) + 500 * wave(50_000) + 5 * noise,
    deliveredPerSecond: 36_800 + 4200 * wave(8 * MINUTE_MS) + 900 * wave(70_000) + 9 * noise,
    writeP99Ms: 1.1 + noise / 400 + (isBusy ? 2.6 : 0),
  }
}

/** A member of an elected group of three, in which id 2 leads. */
function replica(brokerId: number): BrokerRow {
  const isMaster = brokerId === 2
  const ofMaster = <T>(value: T): T | null => (isMaster ? value : null)
  const ofSlave = <T>(value: T): T | null => (isMaster ? null : value)
  return {
    name: 'broker-a',
    address: `10.0.0.${brokerId}:10911`,
    role: isMaster ? 'master' : 'slave',
    brokerId,
    silentSinceMs: null,
    missingSinceMs: null,
    version: 'V5_5_0',
    diskUsedRatio: 0.61,
    diskFreeBytes: 4.1e11,
    diskFullInMs: 9 * DAY_MS,
    oldestMessageMs: 2 * DAY_MS + 4 * HOUR_MS,
    receivedPerSecond: isMaster ? 12_400 : 0,
    deliveredPerSecond: isMaster ? 36_800 : 0,
    replication: {
      epoch: 4,
      electionCount: 1,
      inSyncSet: ofMaster([1, 2, 3]),
      inSyncCount: ofMaster(3),
      minInSyncCount: ofMaster(2),
      replicaCount: ofMaster(3),
      lagBytes: ofSlave((brokerId - 1) * 9_200),
      isConnected: ofSlave(true),
      isInSync: ofSlave(true),
    },
  }
}

const now: Now = {
  atMs: NOW_MS,
  unreported: [],
  cluster: 'shop',
  groupCount: 46,
  findings: [
    {
      key: 'group billing',
      isUrgent: true,
      says: [
        billing,
        ' has a ',
        late('lag of 14 minutes'),
        ' on ',
        orders,
        ': the listener on ',
        { text: '10.0.0.7', to: '/groups/billing?client=10.0.0.7@1' },
        ' has been stalled since ',
        { timeMs: STUCK_MS },
        '.',
      ],
      detail: [
        'It has completed no message for 14 minutes, ',
        'and has 250 messages of this queue in flight.',
      ],
      steps: [
        { text: 'Thread dump', to: '/groups/billing?client=10.0.0.7@1&threads' },
        { text: 'Oldest message', to: '/messages?topic=Orders&at=broker-a:3:812400' },
      ],
    },
    {
      key: 'group search',
      isUrgent: false,
      says: [
        { text: 'search', to: '/groups/search' },
        ' has a ',
        late('lag of 3 minutes'),
        ' on ',
        { text: 'Products', to: '/topics/Products' },
        ' and will catch up in about 5 minutes.',
      ],
      detail: [],
      steps: [],
    },
  ],
  calm: [],
  rates: ratesAt(NOW_MS),
  brokers: [2, 1, 3].map(replica),
  groups: [
    billingRow,
    group('search', 'Products', {
      behindMs: 3 * MINUTE_MS,
      waitingCount: 138_210,
      arrivesPerSecond: 240,
      consumesPerSecond: 701,
      doneInMs: 5 * MINUTE_MS,
      isInTrouble: true,
    }),
    group('shipping', 'Orders'),
    group('mailer', 'Mails', { arrivesPerSecond: 12.4, consumesPerSecond: 12.4, waitingCount: 2 }),
    group('fraud-check', 'Payments', { waitingCount: 0 }),
  ],
}

export function nowWithHistory(): NowWithHistory {
  const seconds = Array.from({ length: 600 }, (_, index) => NOW_MS - (599 - index) * 1000)
  return { ...now, history: seconds.map(ratesAt) }
}

const queues = Array.from({ length: 8 }, (_, index): QueueRow => {
  const isOfFirst = index < 4
  return {
    topic: 'Orders',
    brokerName: 'broker-a',
    queueId: index,
    waitingCount: isOfFirst ? 100_800 + index * 3 : 0,
    behindMs: isOfFirst ? NOW_MS - STUCK_MS : 0,
    committed: 812_400 + index * 11,
    end: 913_200 + index * 14,
    clientId: isOfFirst ? '10.0.0.7@1' : '10.0.0.8@1',
    isPop: false,
    cachedCount: isOfFirst ? 250 : 3,
  }
})

const consumers = ['10.0.0.7', '10.0.0.8'].map(
  (host, index): ConsumerRow => ({
    clientId: `${host}@1`,
    name: host,
    address: `${host}:51002`,
    language: 'JAVA',
    isSilent: false,
    state: {
      version: 'V5_5_0',
      startedMs: NOW_MS - 3 * DAY_MS,
      queueCount: 4,
      hasRates: true,
      succeededPerSecond: index * 240,
      failedPerSecond: 0,
      callMs: 2.1,
      subscriptions: ['Orders *'],
    },
  }),
)

export const billingDetail: GroupDetail = {
  row: billingRow,
  finding: now.findings[0] ?? null,
  lostCount: 0,
  isOrderly: false,
  isPop: false,
  isBroadcast: false,
  failedCount: 0,
  retryCount: null,
  queues,
  consumers,
}

export const positions: PositionHistory = { oldestMs: NOW_MS - 5 * HOUR_MS, changes: [] }

export const movePreview: MovePreview = {
  moves: queues.map(({ brokerName, committed, queueId, topic }) => {
    return { topic, brokerName, queueId, from: committed, to: committed - 5210 }
  }),
  againCount: 41_680,
  skippedCount: 0,
  isExact: true,
  filter: null,
  command: 'agena admin resetOffsetByTime -n 10.0.0.1:9876 -g billing -t Orders -s 1803909600000',
}

export const message: MessageDetail = {
  place: 'broker-a:3:812400',
  topic: 'Orders',
  messageId: '0A00000300012A9F0000018D4E2A7C01',
  offsetMessageId: '0A00000100002A9F00000000004C4B40',
  storedMs: STUCK_MS + 2,
  keys: ['order-81771'],
  tags: 'paid',
  bodyBytes: 74,
  bodyStart: '',
  retryCount: 0,
  originTopic: 'Orders',
  bodyText: '{"order":81771,"customer":"c-204","items":[{"sku":"A-17","count":2}]}',
  bodyBase64: '',
  properties: { KEYS: 'order-81771', TAGS: 'paid' },
  groups: ['billing', 'shipping'],
  command: null,
  events: [
    { timeMs: STUCK_MS, kind: 'done', says: ['Sent from 10.0.0.3 by shop'] },
    {
      timeMs: STUCK_MS + 2,
      kind: 'done',
      says: ['Stored in queue 3 of broker-a at offset 812400'],
    },
    {
      timeMs: STUCK_MS + 10_250,
      kind: 'failed',
      says: ['Retried after ', { text: 'invoices', to: '/groups/invoices' }, ' had failed 1 time'],
    },
    {
      timeMs: null,
      kind: 'done',
      says: [{ text: 'shipping', to: '/x' }, ' has committed an offset past it'],
    },
    { timeMs: null, kind: 'waits', says: [billing, ' has received it and not committed it yet'] },
  ],
}
