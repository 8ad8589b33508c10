import { encodeHeaderFields, type HeaderInput } from '../../protocol/header-table.ts'
import { SendMessageResponseHeader } from '../../protocol/send-message.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

/** The fields of the response to a stored message, with those that the broker adds to all. */
export function sendResponseFields(
  header: HeaderInput<typeof SendMessageResponseHeader>,
  { regionId, traceOn }: Pick<BrokerConfig, 'regionId' | 'traceOn'>,
): Map<string, string> {
  const fields = encodeHeaderFields(SendMessageResponseHeader, header)
  return fields.set('MSG_REGION', regionId).set('TRACE_ON', String(traceOn))
}
