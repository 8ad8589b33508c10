/** Makes a dead letter of the message at which a group stands in a queue. */
import type { HeaderInput } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { SkipMessageRequestHeader, SkippedMessage } from '../../protocol/skip-message.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { requestFields } from '../instance/request-content.ts'
import type { BrokerAddress } from '../instance/route-cache.ts'
import { ClientError } from '../message/client-error.ts'
import { isRefusal } from './admin-calls.ts'
import type { AdminClient } from './admin-client.ts'

/** @throws {ClientError} as any request */
export async function skipMessage(
  admin: AdminClient,
  broker: BrokerAddress,
  header: HeaderInput<typeof SkipMessageRequestHeader>,
): Promise<SkippedMessage> {
  const extFields = requestFields(SkipMessageRequestHeader, header)
  try {
    const { body } = await admin.ask(broker, RequestCode.SKIP_MESSAGE, { extFields })
    return readAnswer(broker.address, () => decodeBody(SkippedMessage, body))
  } catch (error) {
    const responseCode = ResponseCode.REQUEST_CODE_NOT_SUPPORTED
    if (!isRefusal(error, responseCode)) throw error
    const message =
      `${broker.brokerName} is RocketMQ's broker or an older one, and cannot skip a message. ` +
      '"agena admin resetOffsetByTime -b -q -o" moves the offset, without a dead letter'
    throw new ClientError('CLIENT_REQUEST_REFUSED', message, { responseCode })
  }
}
