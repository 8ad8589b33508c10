import type { MessageFilter } from '../../../workers/store/store.ts'
import { PULL_SYS_FLAG } from '../../protocol/pull-message.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { NewMessages } from '../polling/new-messages.ts'
import { FILTER_CHARACTER_BYTES, Poll } from '../polling/poll.ts'
import type { PullFields } from './pull-fields.ts'
import { MAX_MSG_BYTES_UNSET } from './pull-memory.ts'

/** The {@link Pull.admittedVersion} of a pull that was not admitted yet. */
const NOT_ADMITTED = -1
/** An estimate of the heap that a waiting pull takes, without its filter. */
const PULL_BYTES = 512

/** What a waiting pull calls, see {@link Poll}. */
export interface PullServer {
  /** Whether nothing has changed since its checks. */
  isAdmitted(pull: Pull): boolean
  serve(pull: Pull): void
  refuse(pull: Pull, error: unknown): void
  forget(pull: Pull): void
}

/** One pull. It is kept while it waits for the disk or for a message. */
export class Pull extends Poll<Connection> {
  declare readonly opaque: number
  declare readonly serializeType: number
  declare readonly group: string
  declare readonly topic: string
  /** `topic@group`. */
  declare readonly offsetKey: string
  declare readonly queueId: number
  /** Queue offset that was asked for. */
  declare askedOffset: number
  /** Queue offset from which on messages may match. */
  declare offset: number
  declare readonly messageCountMax: number
  declare readonly bytesMax: number
  /** The filter in the request; undefined when the subscription of the group counts. */
  declare readonly expression: string | undefined
  declare readonly expressionType: string
  /** Version of the consumer's subscription. */
  declare readonly subVersion: number
  declare readonly sysFlag: number
  /** The filter; undefined matches every message. */
  declare filter: MessageFilter | undefined
  /** Whether the connection was a member of the group when the pull was admitted. */
  declare isMember: boolean
  /** The value of `PullAdmission.version` when the pull was admitted. */
  declare admittedVersion: number
  /** Longest wait for a message, in ms. */
  declare readonly suspendMs: number
  /** When the wait for a message ends, by `performance.now()`; 0 before it begins. */
  declare endMs: number
  /** Whether the result of its next read is the response, whatever it is. */
  declare isDue: boolean
  /** Whether it waits for the disk. */
  declare isReading: boolean
  readonly #server: PullServer

  constructor(
    fields: PullFields,
    connection: Connection,
    config: Pick<BrokerConfig, 'longPollingEnable' | 'shortPollingTimeMs'>,
    server: PullServer,
  ) {
    super(connection, fields.code)
    const { names, sysFlag } = fields
    const suspendMs = config.longPollingEnable ? fields.suspendTimeoutMs : config.shortPollingTimeMs
    this.opaque = fields.opaque
    this.serializeType = fields.serializeType
    this.group = names.group
    this.topic = names.topic
    this.offsetKey = names.offsetKey
    this.queueId = fields.queueId
    this.askedOffset = fields.queueOffset
    this.offset = fields.queueOffset
    this.messageCountMax = Math.max(1, fields.maxMsgNums)
    this.bytesMax = fields.maxMsgBytes <= 0 ? MAX_MSG_BYTES_UNSET : fields.maxMsgBytes
    this.expression = (sysFlag & PULL_SYS_FLAG.SUBSCRIPTION) === 0 ? undefined : names.expression
    this.expressionType = names.expressionType
    this.subVersion = fields.subVersion
    this.sysFlag = sysFlag
    this.suspendMs = (sysFlag & PULL_SYS_FLAG.SUSPEND) === 0 ? 0 : suspendMs
    this.filter = undefined
    this.isMember = false
    this.admittedVersion = NOT_ADMITTED
    this.endMs = 0
    this.isDue = false
    this.isReading = false
    this.#server = server
  }

  moveTo(offset: number): void {
    this.askedOffset = offset
    this.offset = offset
  }

  /** Whether a read gives the other pull the same messages. */
  readsLike(other: Pull): boolean {
    return (
      this.offset === other.offset &&
      this.queueId === other.queueId &&
      this.topic === other.topic &&
      this.filter === other.filter &&
      this.messageCountMax === other.messageCountMax &&
      this.bytesMax === other.bytesMax &&
      this.skipsHidden === other.skipsHidden
    )
  }

  get isPop(): boolean {
    return false
  }

  /** Tools ask for the one message at an offset, and do not wait. */
  get skipsHidden(): boolean {
    return this.suspendMs > 0 || this.messageCountMax > 1
  }

  /** With this, a pull is its own `GetRequest`. */
  get queueOffset(): number {
    return this.offset
  }

  get heapBytes(): number {
    const characters = (this.expression?.length ?? 0) + this.expressionType.length
    return PULL_BYTES + characters * FILTER_CHARACTER_BYTES
  }

  look(): boolean {
    this.#server.serve(this)
    return true
  }

  /** A filter by properties needs a read of its own, so that one may as well look. */
  skips(messages: NewMessages): boolean {
    const { filter } = this
    if (filter === undefined || filter.matchesRecord !== undefined) return false
    const isIdle = this.suspendMs > 0 && !this.isReading && this.turn?.isWaiting !== true
    if (!isIdle || !this.#server.isAdmitted(this)) return false
    const offset = messages.skip(this.offset, filter)
    this.offset = offset ?? this.offset
    return offset !== undefined
  }

  expire(): void {
    this.isDue = true
    if (!this.isReading) this.#server.serve(this)
    else this.fail(new BrokerError(ResponseCode.SYSTEM_BUSY, 'the disk is too slow: pull again'))
  }

  fail(error: unknown): void {
    this.#server.refuse(this, error)
  }

  cancel(): void {
    this.#server.forget(this)
  }
}
