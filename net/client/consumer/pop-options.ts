/** Options that both consumers that pop have. */

import { type Filled, invalidOption, requireInteger } from '../instance/option-merge.ts'
import type { ConsumerConfig } from './consumer-options.ts'

/** Options of a consumer of lite topics. */
export interface LiteOptions {
  /** Consumes lite topics of this topic, each in order, instead of `subscriptions`. The group must
   *  be bound to it by its attribute `lite.bind.topic`. @default none */
  readonly parentTopic?: string | undefined
  /** Lite topics to consume. `subscribeLite` adds more later. A wildcard group gets all of them,
   *  and names none. @default none */
  readonly liteTopics?: readonly string[] | undefined
  /** Called when another member of an exclusive group has taken a lite topic. @default none */
  readonly onEvicted?: ((liteTopic: string) => void) | undefined
}

export type LiteConfig = Filled<LiteOptions>

export const LITE_DEFAULTS = Object.freeze({
  parentTopic: '',
  liteTopics: [],
  onEvicted: () => {},
}) satisfies LiteConfig

export interface PopConfig extends ConsumerConfig, LiteConfig {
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

/**
 * Adds the options that a `parentTopic` implies.
 * @throws {ClientError} `CLIENT_OPTION_INVALID` when the given ones contradict them
 */
export function withLiteTopics<C extends PopConfig>(config: C, given: object): C {
  const { liteTopics, parentTopic, subscriptions } = config
  if (parentTopic === '' && liteTopics.length === 0) return config
  if (typeof parentTopic !== 'string' || parentTopic === '') {
    throw invalidOption('parentTopic', parentTopic, 'the topic of the lite topics')
  }
  if (Object.keys(subscriptions).length > 0) {
    throw invalidOption('subscriptions', subscriptions, 'none with a parentTopic')
  }
  const implied = { consumeMode: 'orderly', requestMode: 'pop', consumeFrom: 'first' }
  for (const [name, wanted] of Object.entries(implied)) {
    const value: unknown = Reflect.get(given, name) ?? wanted
    if (value !== wanted) throw invalidOption(name, value, `'${wanted}' with a parentTopic`)
  }
  return Object.freeze({ ...config, ...implied, subscriptions: { [parentTopic]: '*' } })
}
