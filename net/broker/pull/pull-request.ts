import type { MessageFilter } from '../../../engine/read/message-filter.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { EXPRESSION_TYPE_TAG } from '../../protocol/heartbeat.ts'
import { NameTable } from '../../protocol/name-table.ts'
import { PULL_SYS_FLAG, PullMessageRequestHeader } from '../../protocol/pull-message.ts'
import { MAX_MSG_BYTES_UNSET, PullRequestView } from '../../protocol/pull-message-scanner.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Connection } from '../../remoting/connection.ts'
import { SERIALIZE_TYPE_JSON, SERIALIZE_TYPE_ROCKETMQ } from '../../remoting/frame-format.ts'
import { unescapeJson } from '../../remoting/json-escape.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { FILTER_CHARACTER_BYTES, Poll } from '../polling/poll.ts'

/** The {@link Pull.admittedVersion} of a pull that was not admitted yet. */
const NOT_ADMITTED = -1
/** An estimate of the heap that a waiting pull takes, without its filter. */
const PULL_BYTES = 512
/** Recognises the usual filter type without making a string. */
const TAG_TYPE = new NameTable([EXPRESSION_TYPE_TAG])

/** What a waiting pull calls, see {@link Poll}. */
export interface PullServer {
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
    view: PullRequestView,
    connection: Connection,
    config: Pick<BrokerConfig, 'longPollingEnable' | 'shortPollingTimeMs'>,
    server: PullServer,
  ) {
    super(connection, view.code)
    const { buffer, sysFlag } = view
    const suspendMs = config.longPollingEnable ? view.suspendTimeoutMs : config.shortPollingTimeMs
    this.opaque = view.opaque
    this.serializeType = view.serializeType
    this.group = buffer.toString('utf8', view.consumerGroupStart, view.consumerGroupEnd)
    this.topic = buffer.toString('utf8', view.topicStart, view.topicEnd)
    this.queueId = view.queueId
    this.askedOffset = view.queueOffset
    this.offset = view.queueOffset
    this.messageCountMax = Math.max(1, view.maxMsgNums)
    this.bytesMax = view.maxMsgBytes <= 0 ? MAX_MSG_BYTES_UNSET : view.maxMsgBytes
    this.expression = (sysFlag & PULL_SYS_FLAG.SUBSCRIPTION) === 0 ? undefined : expressionOf(view)
    this.expressionType = expressionTypeOf(view)
    this.subVersion = view.subVersion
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

  get isPop(): boolean {
    return false
  }

  /** With this, a pull is its own `GetRequest`. */
  /** Tools ask for the one message at an offset, and do not wait. */
  get skipsHidden(): boolean {
    return this.suspendMs > 0 || this.messageCountMax > 1
  }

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

function expressionOf(view: PullRequestView): string {
  const { buffer, subscriptionStart, subscriptionEnd } = view
  if (!view.subscriptionEscaped) return buffer.toString('utf8', subscriptionStart, subscriptionEnd)
  const text = Buffer.alloc(subscriptionEnd - subscriptionStart)
  return text.toString('utf8', 0, unescapeJson(buffer, subscriptionStart, subscriptionEnd, text, 0))
}

function expressionTypeOf(view: PullRequestView): string {
  const { buffer, expressionTypeStart, expressionTypeEnd } = view
  const isTag = TAG_TYPE.indexOf(buffer, expressionTypeStart, expressionTypeEnd) === 0
  if (isTag) return EXPRESSION_TYPE_TAG
  return buffer.toString('latin1', expressionTypeStart, expressionTypeEnd)
}

/**
 * The view of a decoded pull request, as the scanner makes it of the bytes of others.
 * @throws {ProtocolError} for a header field that is missing or malformed.
 */
export function viewOfPullCommand(request: RemotingCommand): PullRequestView {
  const header = decodeHeader(PullMessageRequestHeader, request.extFields)
  const texts = [
    header.consumerGroup,
    header.topic,
    header.subscription ?? '',
    header.expressionType ?? '',
  ].map((text) => Buffer.from(text, 'utf8'))
  const [group, topic, subscription, expressionType] = texts as [Buffer, Buffer, Buffer, Buffer]
  const view = new PullRequestView()
  view.buffer = Buffer.concat(texts)
  view.serializeType =
    request.serializeType === 'JSON' ? SERIALIZE_TYPE_JSON : SERIALIZE_TYPE_ROCKETMQ
  view.code = request.code
  view.opaque = request.opaque
  view.consumerGroupEnd = group.length
  view.topicStart = group.length
  view.topicEnd = view.topicStart + topic.length
  view.subscriptionStart = view.topicEnd
  view.subscriptionEnd = view.subscriptionStart + subscription.length
  view.expressionTypeStart = view.subscriptionEnd
  view.expressionTypeEnd = view.expressionTypeStart + expressionType.length
  view.queueId = header.queueId
  view.queueOffset = header.queueOffset
  view.maxMsgNums = header.maxMsgNums
  view.sysFlag = header.sysFlag
  view.commitOffset = header.commitOffset
  view.suspendTimeoutMs = header.suspendTimeoutMillis
  view.subVersion = header.subVersion
  view.maxMsgBytes = header.maxMsgBytes ?? MAX_MSG_BYTES_UNSET
  return view
}
