/**
 * SEND_REPLY_MESSAGE (324) and SEND_REPLY_MESSAGE_V2 (325): sends a reply to the client that waits
 * for it, and stores it like any other message (ReplyMessageProcessor).
 */

import { describeError } from '../../../engine/base/errors.ts'
import { offsetMessageIdOf } from '../../../engine/format/message-id.ts'
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import { INNER_BATCH_FLAG } from '../../../engine/format/sys-flag.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SendMessageRequestHeader } from '../../protocol/send-message.ts'
import type { Connection } from '../../remoting/connection.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { connectionState, currentSigner, type Sender } from '../base/connection-state.ts'
import { dropLightOffsets, LIGHT_PROPERTIES, removeProperties } from '../base/light-dispatch.ts'
import { setProperties, setQueue } from '../base/message-source.ts'
import type { MessageWriter, WrittenMessage } from '../base/message-writer.ts'
import { needToSend } from '../base/permissions.ts'
import type { Route } from '../base/routes.ts'
import type { RateLimits } from '../limits/rate-limits.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { SendAdmission } from '../send/send-admission.ts'
import { sendHeaderOf, setSend } from '../send/send-request.ts'
import { sendResponseFields } from '../send/send-response.ts'
import type { SendTarget } from '../send/send-target.ts'
import { pushReply, type ReplyPushParts } from './reply-push.ts'

/** The message id for a reply that is not stored, because clients expect one. */
const NOT_STORED_ID = '0'

export interface ReplyParts extends ReplyPushParts {
  readonly config: Pick<
    BrokerConfig,
    'enableLmq' | 'regionId' | 'traceOn' | 'storeReplyMessageEnable'
  >
  readonly admission: SendAdmission
  readonly writer: MessageWriter
  readonly guard: Pick<AccessGuard, 'recheck'>
  readonly limits: Pick<RateLimits, 'toSend'>
}

export function replyRoutes(parts: ReplyParts): readonly Route[] {
  return [RequestCode.SEND_REPLY_MESSAGE, RequestCode.SEND_REPLY_MESSAGE_V2].map((code) => [
    code,
    (request, connection) => sendReply(parts, request, connection),
  ])
}

async function sendReply(
  parts: ReplyParts,
  request: RemotingCommand,
  sender: Connection,
): Promise<RemotingCommand> {
  const { config, guard, storeHost } = parts
  const header = sendHeaderOf(request)
  parts.admission.checkBody(request.body.length)
  const from = { connection: sender, signer: currentSigner(sender) }
  const target = await parts.admission.admitSettled(header, sender)
  const queueId = target.queueIdFor(header, sender)
  const failure = await pushReply(parts, header, request.body, sender)
  const mayStore = guard.recheck(from, request.code, [needToSend(target.name)]) === undefined
  const stored =
    config.storeReplyMessageEnable && mayStore && passesLimits(parts, header, request, from)
      ? await store(parts, header, request.body, { target, queueId }, sender)
      : undefined
  const prepared = sendResponseFields(
    {
      msgId:
        stored === undefined
          ? NOT_STORED_ID
          : offsetMessageIdOf(storeHost, 0, storeHost.length, stored.physicalOffset),
      queueId,
      queueOffset: stored?.queueOffset ?? 0,
    },
    config,
    request.serializeType,
  )
  const code = failure === undefined ? ResponseCode.SUCCESS : ResponseCode.SYSTEM_ERROR
  return createResponse(request, code, { prepared, remark: failure })
}

/** A rate limit never keeps a reply from the client that waits for it, only from the log. */
function passesLimits(
  { limits }: ReplyParts,
  { topic, producerGroup: group }: SendMessageRequestHeader,
  { body }: RemotingCommand,
  { signer }: Sender,
): boolean {
  const allowance = limits.toSend({ topic, group, signer })
  if (allowance?.blocker !== undefined) return false
  allowance?.charge(1, body.length)
  return true
}

/** Stores a reply. A failure is only logged, because the client already has the reply. */
async function store(
  { config, writer, logger }: ReplyParts,
  header: SendMessageRequestHeader,
  body: Buffer,
  { target, queueId }: { readonly target: SendTarget; readonly queueId: number },
  sender: Connection,
): Promise<WrittenMessage | undefined> {
  const source = createRecordSource()
  setSend(source, header, body)
  setQueue(source, target.nameBytes, queueId)
  setProperties(source, Buffer.from(header.properties ?? ''))
  source.bornHost = connectionState(sender).bornHost
  source.sysFlag = header.sysFlag & ~INNER_BATCH_FLAG
  try {
    // Only sends are checked for the permissions and the quota of light queues.
    if (config.enableLmq) removeProperties(source, LIGHT_PROPERTIES)
    else dropLightOffsets(source)
    const written = await writer.put(source, () => target.tail(queueId))
    target.stats.count(1, written.bytes)
    return written
  } catch (error) {
    logger.warn(`a reply to ${target.name} is not stored: ${describeError(error)}`)
    return undefined
  }
}
