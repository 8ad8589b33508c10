import type { HeaderInput } from '../../protocol/header-table.ts'
import { HeaderNames, PreparedHeader } from '../../protocol/prepared-header.ts'
import { SendMessageResponseHeader } from '../../protocol/send-message.ts'
import type { PreparedFields, SerializeType } from '../../remoting/remoting-command.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

const NAMES = new HeaderNames(Object.keys(SendMessageResponseHeader))

/** The fields of the response to a stored message, with those that the broker adds to all. */
export function sendResponseFields(
  header: HeaderInput<typeof SendMessageResponseHeader>,
  { regionId, traceOn }: Pick<BrokerConfig, 'regionId' | 'traceOn'>,
  serializeType: SerializeType,
): PreparedFields {
  const { msgId, queueId, queueOffset, transactionId, batchUniqId, recallHandle } = header
  const trace = String(traceOn)
  return new PreparedHeader(
    NAMES,
    [msgId, queueId, queueOffset, transactionId, batchUniqId, recallHandle, regionId, trace],
    serializeType,
  )
}
