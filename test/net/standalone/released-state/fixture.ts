/** Contents of test/fixtures/store-agena/VERSION-state, for its generator and its test. */
import { createHash } from 'node:crypto'
import type { EpochList } from '../../../../net/client/admin/index.ts'
import type { Credentials, ReceivedMessage } from '../../../../net/client/index.ts'

export const STATE_SUFFIX = '-state'
export const BROKER_NAME = 'fixture'
export const TOPICS = ['Orders', 'OrderAudit', 'OrderReminders', 'OrderPayments', 'Payroll']
/** Producer group of all transactions. */
export const TRANSACTION_GROUP = 'cashiers'

/** Users by role. `admin` and `brokers` come from settings, the others from requests. */
export const USERS = {
  admin: { accessKey: 'admin', secretKey: 'admin-fixture' },
  brokers: { accessKey: 'brokers', secretKey: 'brokers-fixture' },
  operator: { accessKey: '运维', secretKey: '口令 "quoted" \\ 🔑' },
  shop: { accessKey: 'shop', secretKey: '商店的新口令' },
  billing: { accessKey: 'billing.cn-hangzhou_01', secretKey: 'b'.repeat(64) },
  remote: { accessKey: 'warehouse', secretKey: 'warehouse-fixture' },
  disabled: { accessKey: 'disabled', secretKey: 'disabled-fixture' },
  deleted: { accessKey: 'deleted', secretKey: 'deleted-fixture' },
} as const satisfies Record<string, Credentials>
/** The setting that creates `admin`. */
export const FIRST_USER = `initAuthenticationUser=${JSON.stringify({
  username: USERS.admin.accessKey,
  password: USERS.admin.secretKey,
})}`
/** Password of `shop` before it was changed. */
export const OLD_PASSWORD = '商店的旧口令'

/** State of a message when the brokers ended. */
export type MessageState =
  | 'stored'
  | 'delivered'
  | 'waiting'
  | 'recalled'
  | 'cancelled'
  | 'committed'
  | 'rolledBack'
  | 'open'

/** The parts of a message that its producer chose. */
export interface MessageContent {
  readonly topic: string
  readonly messageId: string
  readonly tags: string | undefined
  readonly keys: readonly string[]
  readonly properties: Readonly<Record<string, string>>
  readonly bodySha256: string
}

export interface ExpectedMessage {
  readonly state: MessageState
  readonly content: MessageContent
  /** Only for messages sent with an absolute time. */
  readonly deliverAtMs?: number | undefined
  readonly recallHandle?: string | undefined
}

export interface ExpectedGroup {
  readonly masterEpoch: number
  readonly inSyncIds: readonly number[]
  /** Start offsets of the epochs in the log of the last master. */
  readonly epochs: readonly Pick<EpochList['epochList'][number], 'epoch' | 'startOffset'>[]
  /** Broker ids by the name of the store's folder. */
  readonly brokerIds: Readonly<Record<string, number>>
}

/** `expected.json` of a case. */
export interface Expected {
  /** Time at which the brokers ended, in milliseconds since 1970. */
  readonly endedAtMs: number
  readonly group?: ExpectedGroup | undefined
  readonly messages: readonly ExpectedMessage[]
}

/** Names of the properties that messages of the fixture may have. */
const PROPERTY_NAMES = ['orderId', '收货地址', 'extra']

export function contentOf(message: ReceivedMessage): MessageContent {
  const { topic, messageId, tags, keys, body } = message
  const own = [...message.properties].filter(([name]) => PROPERTY_NAMES.includes(name))
  const properties = Object.fromEntries(own)
  return { topic, messageId, tags, keys, properties, bodySha256: sha256(body) }
}

export function sha256(body: string | Uint8Array): string {
  return createHash('sha256').update(body).digest('hex')
}
