import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { SendBack } from './send-back.ts'

/**
 * Drops and logs the messages that a broadcasting consumer has given up. RocketMQ:
 * `ConsumeMessageConcurrentlyService.processConsumeResult`.
 */
export class DropFailed implements Pick<SendBack, 'send' | 'sendAsNew'> {
  readonly #log: LimitedLogger

  constructor(logger: Logger) {
    this.#log = new LimitedLogger(logger)
  }

  async send({ message }: PulledMessage): Promise<void> {
    const { messageId, topic } = message
    this.#log.warn(topic, `broadcast message ${messageId} of ${topic} failed and is dropped`)
  }

  sendAsNew(pulled: PulledMessage): Promise<void> {
    return this.send(pulled)
  }
}
