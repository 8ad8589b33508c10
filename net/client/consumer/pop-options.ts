/** Options that both consumers that pop have. */

import { invalidOption, requireInteger } from '../instance/option-merge.ts'
import type { ConsumerConfig } from './consumer-options.ts'

export interface PopConfig extends ConsumerConfig {
  readonly consumeMode: 'concurrently' | 'orderly'
  readonly invisibleMs: number
}

/** Type in the heartbeats of a consumer that pops (Java: ConsumeType). */
export const CONSUME_POP = 'CONSUME_POP'
export const INVISIBLE_MS_MIN = 1_000
/** 12 hours, the limit of RocketMQ's proxy (`maxInvisibleTimeMills`). */
export const INVISIBLE_MS_MAX = 43_200_000

/** @throws {ClientError} `CLIENT_OPTION_INVALID` for options that pops do not support */
export function checkPopConfig(config: PopConfig): void {
  const { consumeFrom, messageModel } = config
  requireInteger(config, 'invisibleMs', INVISIBLE_MS_MIN, INVISIBLE_MS_MAX)
  if (messageModel !== 'clustering') {
    throw invalidOption('messageModel', messageModel, "'clustering' for a consumer that pops")
  }
  if (typeof consumeFrom !== 'string') {
    throw invalidOption('consumeFrom', consumeFrom, "'first' or 'last' for a consumer that pops")
  }
}
