import type { AnswerLimits } from '../../../workers/store/store.ts'
import { RESPONSE_RECORDS_BYTES_MAX } from '../../remoting/frame-format.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

/** The largest answer to one pull, by the present settings. It always fits into a frame. */
export function answerLimitsOf(config: BrokerConfig): AnswerLimits {
  return {
    inMemory: {
      countMax: config.transferCountInMemoryMax,
      bytesMax: Math.min(config.transferBytesInMemoryMax, RESPONSE_RECORDS_BYTES_MAX),
    },
    onDisk: {
      countMax: config.transferCountOnDiskMax,
      bytesMax: Math.min(config.transferBytesOnDiskMax, RESPONSE_RECORDS_BYTES_MAX),
    },
  }
}
