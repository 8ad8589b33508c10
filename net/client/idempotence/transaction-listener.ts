import { failureTest, isPartialFailure } from '../consumer/listener-outcome.ts'
import type { ConsumeResult, MessageListener } from '../consumer/push-options.ts'
import type { ReceivedMessage } from '../message/message.ts'
import type { IdempotentListener } from './idempotent-listener.ts'
import { isConsumed } from './known-result.ts'
import { firstOfEachKey, type MessageKeys } from './message-keys.ts'
import type { TransactionStore } from './transaction-store.ts'

/** Options of {@link transactionListener}. */
export interface TransactionListenerOptions<Transaction> extends MessageKeys {
  readonly store: TransactionStore<Transaction>
}

/**
 * Calls a listener in the transaction that inserts the keys of its messages. When it fails single
 * ones, their keys must not stay, so the transaction is rolled back and repeated with the others.
 */
export function transactionListener<Transaction>(
  listener: IdempotentListener<Transaction>,
  options: TransactionListenerOptions<Transaction>,
): MessageListener {
  const attempt = allOrNothing(listener, options)
  return async (messages, context) => {
    const failed: ReceivedMessage[] = []
    for (let left = messages; left.length > 0;) {
      const result = await attempt(left, context)
      const isDone = isConsumed(result, context)
      if (isDone && failed.length > 0) break
      if (isDone || !isPartialFailure(result)) return result
      const failing = left.filter(failureTest(result, left))
      const keys = new Set(failing.map(options.keyOf))
      failed.push(...failing)
      left = left.filter((message) => !keys.has(options.keyOf(message)))
    }
    return { failed }
  }
}

function allOrNothing<Transaction>(
  listener: IdempotentListener<Transaction>,
  { keyOf, legacyKeyOf, store }: TransactionListenerOptions<Transaction>,
): MessageListener {
  return async (messages, context) => {
    const firsts = firstOfEachKey(messages, keyOf)
    const legacyKeys = legacyKeyOf === undefined ? [] : [...new Set(messages.map(legacyKeyOf))]
    const absent = store.has === undefined ? await probeAll(store, legacyKeys) : undefined
    const isNew = async (transaction: Transaction, key: string | undefined): Promise<boolean> =>
      key === undefined || (absent?.has(key) ?? !(await store.has?.(transaction, key)))
    /** The listener's result when it did not consume the messages. */
    let refusal: { readonly result: ConsumeResult } | undefined
    try {
      return await store.transaction(async (transaction) => {
        // A store may repeat a transaction that the database has cancelled.
        refusal = undefined
        const added = await insertAll(store, transaction, [...firsts.keys()])
        const fresh: ReceivedMessage[] = []
        for (const [key, message] of firsts) {
          if (added.has(key) && (await isNew(transaction, legacyKeyOf?.(message))))
            fresh.push(message)
        }
        if (fresh.length === 0) return 'success'
        const result = await listener(fresh, context, transaction)
        if (isConsumed(result, context)) return result
        refusal = { result }
        throw new Error('the messages are not consumed: roll back')
      })
    } catch (error) {
      if (refusal !== undefined) return refusal.result
      throw error
    }
  }
}

/** Returns the keys that a store lacks, and leaves it unchanged. */
async function probeAll<Transaction>(
  store: TransactionStore<Transaction>,
  keys: readonly string[],
): Promise<ReadonlySet<string>> {
  let absent: ReadonlySet<string> = new Set()
  if (keys.length === 0) return absent
  const rollBack = new Error('only a look-up: roll back')
  try {
    await store.transaction(async (transaction) => {
      absent = await insertAll(store, transaction, keys)
      throw rollBack
    })
  } catch (error) {
    if (error !== rollBack) throw error
  }
  return absent
}

/** Inserts keys, and returns those that were not there. All members insert in the same order, so
 *  that two of them never wait for each other. */
async function insertAll<Transaction>(
  store: TransactionStore<Transaction>,
  transaction: Transaction,
  keys: readonly string[],
): Promise<ReadonlySet<string>> {
  const added = new Set<string>()
  for (const key of keys.toSorted()) {
    if (await store.insert(transaction, key)) added.add(key)
  }
  return added
}
