import { describeError, StoreError } from '../../../engine/base/errors.ts'
import { isError } from '../../../engine/base/realms.ts'
import { AppendOutcome, type Store } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from './broker-error.ts'
import { GROWTH_BYTES } from './stored-again.ts'

/** The error for the sender of a message that was not appended. */
export function outcomeError(outcome: AppendOutcome, store: Store): Error {
  const { log } = store
  switch (outcome) {
    case AppendOutcome.MESSAGE_TOO_LARGE:
      return illegal(`message body is longer than ${log.messageBytesMax} bytes (maxMessageSize)`)
    case AppendOutcome.TOPIC_TOO_LONG:
      return illegal('its topic name is too long')
    case AppendOutcome.PROPERTIES_TOO_LONG:
      return illegal('message properties are longer than 32767 bytes')
    case AppendOutcome.SEGMENT_TOO_SMALL: {
      const { segmentBytes } = log.segments
      const limit = `a segment of ${segmentBytes} bytes (mappedFileSizeCommitLog)`
      const reserve = `${GROWTH_BYTES} bytes for later copies`
      return illegal(`the message or batch, with ${reserve}, does not fit into ${limit}`)
    }
    default:
      return log.obstacle ?? new StoreError('STORE_NOT_READY', 'the log cannot be written now')
  }
}

/** The response code and remark for an error in a send. */
export function storeFailure(error: unknown): { responseCode: number; message: string } {
  if (error instanceof StoreError) {
    const message = `service not available now: ${describeError(error)} (${error.code})`
    return { responseCode: ResponseCode.SERVICE_NOT_AVAILABLE, message }
  }
  const code = isError(error) && 'responseCode' in error ? error.responseCode : undefined
  const responseCode = typeof code === 'number' ? code : ResponseCode.SYSTEM_ERROR
  return { responseCode, message: describeError(error) }
}

/** Gives an admin request that has found the disk full the response that a send would get. */
export function rethrowForResponse(error: unknown): never {
  if (!(error instanceof StoreError) || error.code !== 'STORE_DISK_FULL') throw error
  throw new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, storeFailure(error).message)
}

function illegal(remark: string): BrokerError {
  return new BrokerError(ResponseCode.MESSAGE_ILLEGAL, `the message is illegal: ${remark}`)
}
