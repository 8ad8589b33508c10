/**
 * Types of the messages of `apache.rocketmq.v2`, as far as the service uses them. A decoded message
 * has a default for each missing field: null if it is optional or a message, otherwise empty.
 */

import { SECOND_MS } from '../../../engine/base/units.ts'
import {
  ENCODING_GZIP,
  ENCODING_IDENTITY,
  TYPE_DELAY,
  TYPE_FIFO,
  TYPE_NORMAL,
  TYPE_PRIORITY,
  TYPE_TRANSACTION,
} from './tags.ts'

export const MessageType = {
  UNSPECIFIED: 0,
  NORMAL: TYPE_NORMAL,
  FIFO: TYPE_FIFO,
  DELAY: TYPE_DELAY,
  TRANSACTION: TYPE_TRANSACTION,
  LITE: 5,
  PRIORITY: TYPE_PRIORITY,
} as const
export type MessageTypeName = keyof typeof MessageType

export const ClientType = {
  PRODUCER: 1,
  PUSH_CONSUMER: 2,
  SIMPLE_CONSUMER: 3,
  LITE_PUSH_CONSUMER: 5,
  LITE_SIMPLE_CONSUMER: 6,
} as const

export const Encoding = { IDENTITY: ENCODING_IDENTITY, GZIP: ENCODING_GZIP } as const

/** A `Duration`, or a `Timestamp` as the time since 1970. */
export interface Time {
  readonly seconds: number
  readonly nanos: number
}

export const MS_NANOS = 1_000_000

export function msOf({ seconds, nanos }: Time): number {
  return seconds * SECOND_MS + Math.trunc(nanos / MS_NANOS)
}

export function timeOf(ms: number): Time {
  const seconds = Math.floor(ms / SECOND_MS)
  return { seconds, nanos: (ms - seconds * SECOND_MS) * MS_NANOS }
}

/** A topic or a group. */
export interface Resource {
  readonly resourceNamespace: string
  readonly name: string
  /** The broker's name for one in a namespace. It is not on the wire: see namespaces.ts. */
  readonly fullName?: string
}

export function nameOf(resource: Resource | null | undefined): string {
  return resource?.fullName ?? resource?.name ?? ''
}

export interface Endpoints {
  readonly scheme: number
  readonly addresses: readonly { readonly host: string; readonly port: number }[]
}

export interface MessageQueue {
  readonly topic: Resource | null
  readonly id: number
  readonly permission: number
  readonly broker: { readonly name: string; readonly endpoints: Endpoints } | null
  readonly acceptMessageTypes: readonly number[]
}

export interface FilterExpression {
  readonly type: number
  readonly expression: string
}

const FILTER_SQL = 2

export function filterOf(given: FilterExpression | null): { isSql: boolean; expression: string } {
  return { isSql: given?.type === FILTER_SQL, expression: given?.expression ?? '' }
}

export interface SentProperties {
  readonly tag: string | null
  readonly keys: readonly string[]
  readonly messageId: string
  readonly bodyEncoding: number
  readonly messageType: number
  readonly bornTimestamp: Time | null
  readonly bornHost: string
  readonly deliveryTimestamp: Time | null
  readonly messageGroup: string | null
  readonly traceContext: string | null
  readonly orphanedTransactionRecoveryDuration: Time | null
  readonly liteTopic: string | null
  readonly priority: number | null
}

export interface SentMessage {
  readonly topic: Resource | null
  readonly userProperties: Readonly<Record<string, string>>
  readonly systemProperties: SentProperties | null
  readonly body: Uint8Array
}

export interface Settings {
  readonly clientType: number
  readonly publishing: { topics: readonly Resource[] } | null
  readonly subscription: {
    readonly group: Resource | null
    readonly subscriptions: readonly {
      readonly topic: Resource | null
      readonly expression: FilterExpression | null
    }[]
  } | null
  readonly userAgent: { readonly language: number; readonly version: string } | null
}
