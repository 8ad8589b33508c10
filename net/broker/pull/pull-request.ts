import type { MessageFilter } from '../../../engine/read/message-filter.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { EXPRESSION_TYPE_TAG } from '../../protocol/heartbeat.ts'
import { NameTable } from '../../protocol/name-table.ts'
import { PULL_SYS_FLAG, PullMessageRequestHeader } from '../../protocol/pull-message.ts'
import { MAX_MSG_BYTES_UNSET, PullRequestView } from '../../protocol/pull-message-scanner.ts'
import type { Connection } from '../../remoting/connection.ts'
import { SERIALIZE_TYPE_JSON, SERIALIZE_TYPE_ROCKETMQ } from '../../remoting/frame-format.ts'
import { unescapeJson } from '../../remoting/json-escape.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { currentSigner, type Sender } from '../base/connection-state.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

/** The {@link Pull.admittedVersion} of a pull that was not admitted yet. */
const NOT_ADMITTED = -1
/** Recognises the usual filter type without making a string. */
const TAG_TYPE = new NameTable([EXPRESSION_TYPE_TAG])

/** One pull. It is kept while it waits for the disk or for a message. */
export interface Pull extends Sender {
  readonly code: number
  readonly opaque: number
  readonly serializeType: number
  readonly group: string
  readonly topic: string
  readonly queueId: number
  /** Queue offset that was asked for. */
  readonly askedOffset: number
  /** Queue offset from which on messages may match. */
  offset: number
  readonly messageCountMax: number
  readonly bytesMax: number
  /** The filter in the request; undefined when the subscription of the group counts. */
  readonly expression: string | undefined
  readonly expressionType: string
  /** Version of the consumer's subscription. */
  readonly subVersion: number
  /** The filter; undefined matches every message. */
  filter: MessageFilter | undefined
  /** Whether the connection was a member of the group when the pull was admitted. */
  isMember: boolean
  /** The value of `PullAdmission.version` when the pull was admitted. */
  admittedVersion: number
  /** Longest wait for a message, in ms; 0 when it may not wait, or no longer. */
  suspendMs: number
  /** When the wait ends, by `performance.now()`. */
  deadlineMs: number
}

/** The pull of a request, before it is admitted. */
export function pullOf(
  view: PullRequestView,
  connection: Connection,
  config: Pick<BrokerConfig, 'longPollingEnable' | 'shortPollingTimeMs'>,
): Pull {
  const { buffer, sysFlag } = view
  const hasExpression = (sysFlag & PULL_SYS_FLAG.SUBSCRIPTION) !== 0
  const maySuspend = (sysFlag & PULL_SYS_FLAG.SUSPEND) !== 0
  const suspendMs = config.longPollingEnable ? view.suspendTimeoutMs : config.shortPollingTimeMs
  return {
    connection,
    signer: currentSigner(connection),
    code: view.code,
    opaque: view.opaque,
    serializeType: view.serializeType,
    group: buffer.toString('utf8', view.consumerGroupStart, view.consumerGroupEnd),
    topic: buffer.toString('utf8', view.topicStart, view.topicEnd),
    queueId: view.queueId,
    askedOffset: view.queueOffset,
    offset: view.queueOffset,
    messageCountMax: Math.max(1, view.maxMsgNums),
    bytesMax: view.maxMsgBytes <= 0 ? MAX_MSG_BYTES_UNSET : view.maxMsgBytes,
    expression: hasExpression ? expressionOf(view) : undefined,
    expressionType: expressionTypeOf(view),
    subVersion: view.subVersion,
    filter: undefined,
    isMember: false,
    admittedVersion: NOT_ADMITTED,
    suspendMs: maySuspend ? suspendMs : 0,
    deadlineMs: 0,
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
