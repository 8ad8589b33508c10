import type { Logger } from '../../../engine/base/logger.ts'
import type { MessageListener } from '../consumer/push-options.ts'
import { consoleLogger } from '../instance/console-logger.ts'
import { INT32_MAX, invalidOption, mergeOptions, requireInteger } from '../instance/option-merge.ts'
import type { ClaimStore } from './claim-store.ts'
import { claimingListener } from './claiming-listener.ts'
import type { IdempotentListener } from './idempotent-listener.ts'
import { type IdempotenceKey, messageKeysOf } from './message-keys.ts'
import { transactionListener } from './transaction-listener.ts'
import type { TransactionStore } from './transaction-store.ts'

/** Store of an {@link IdempotentListener}. One that needs a transaction takes no other store. */
export type IdempotenceStore<Transaction = undefined> =
  TransactionStore<Transaction> | (undefined extends Transaction ? ClaimStore : never)

/** Options of {@link idempotent}. */
export interface IdempotentOptions<Transaction = undefined> {
  /** Store of the keys: {@link memoryStore}, {@link redisStore}, {@link postgresStore},
   *  {@link mysqlStore}, or your own {@link ClaimStore} or {@link TransactionStore}. */
  readonly store: IdempotenceStore<Transaction>
  /** Key by which a message is recognized. @default messageId */
  readonly key?: IdempotenceKey | undefined
  /** With the key `messageId`, also skips a message whose id is stored without a topic, as earlier
   *  releases stored it. Turn it off when the store has no such keys: it costs a look-up per
   *  message.
   *  @default true */
  readonly legacyKeys?: boolean | undefined
  /** Time after which another member may do the work of a process that died, in milliseconds. It is
   *  extended while the listener works. Not used with a {@link TransactionStore}. @default 30000 */
  readonly claimMs?: number | undefined
  /** Time limit for a call of the listener, as in {@link PushConsumerOptions}, in milliseconds.
   *  After it, another call may do the same work. Not used with a {@link TransactionStore}.
   *  @default 900000 */
  readonly consumeTimeoutMs?: number | undefined
  /** Receives failures of the store after which the listener's result counts all the same.
   *  @default warnings and errors go to the console */
  readonly logger?: Logger | undefined
}

export const IDEMPOTENT_DEFAULTS = Object.freeze({
  key: 'messageId',
  legacyKeys: true as boolean,
  claimMs: 30_000,
  consumeTimeoutMs: 900_000,
  logger: consoleLogger,
}) satisfies Partial<IdempotentOptions>

/** A claim is extended three times before it ends. */
const CLAIM_MS_MIN = 10

/**
 * Wraps a listener of a {@link PushConsumer} so that it does not get messages again that it has
 * consumed. Messages that another member works on come again later, and so do all messages while
 * the store is away.
 * @throws {ClientError} `CLIENT_OPTION_INVALID`
 */
export function idempotent<Transaction = undefined>(
  listener: IdempotentListener<Transaction>,
  options: IdempotentOptions<Transaction>,
): MessageListener {
  if (typeof listener !== 'function') throw invalidOption('listener', listener, 'a function')
  const config = mergeOptions(IDEMPOTENT_DEFAULTS, options)
  requireInteger(config, 'claimMs', CLAIM_MS_MIN, INT32_MAX)
  requireInteger(config, 'consumeTimeoutMs', 1)
  if (typeof config.legacyKeys !== 'boolean') throw invalidOption('legacyKeys', config.legacyKeys)
  const keys = messageKeysOf(config.key, config.legacyKeys)
  if (keys === undefined) throw invalidOption('key', config.key)
  const store: Partial<ClaimStore & TransactionStore<Transaction>> | null = config.store
  if (hasMethods<TransactionStore<Transaction>>(store, ['transaction', 'insert'])) {
    return transactionListener(listener, { store, ...keys })
  }
  if (!hasMethods<ClaimStore>(store, ['claim', 'settle'])) {
    throw invalidOption('store', store, 'an object with claim and settle')
  }
  // The types give a listener that needs a transaction no store of this kind.
  const plain = listener as IdempotentListener
  return claimingListener(plain, { ...config, store, ...keys })
}

function hasMethods<T extends object>(value: unknown, names: readonly (keyof T)[]): value is T {
  if (typeof value !== 'object' || value === null) return false
  return names.every((name) => typeof Reflect.get(value, name) === 'function')
}
