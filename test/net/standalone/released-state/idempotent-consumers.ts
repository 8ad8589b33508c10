/** Idempotent consumers of the topic Orders, one for each kind of key. */
import {
  type IdempotenceKey,
  type IdempotenceStore,
  idempotent,
  PushConsumer,
} from '../../../../net/client/index.ts'
import { until } from '../../../helpers/until.ts'
import type { Deployment } from './deployment.ts'
import { USERS } from './fixture.ts'

/** The table of the manual. */
export const KEY_TABLE = `CREATE TABLE consumed_messages (
  consumer_group text, message_key text, consumed_at timestamptz DEFAULT now(),
  PRIMARY KEY (consumer_group, message_key));`

/** A key that a process had claimed in Redis when it died. */
export const CLAIM = { group: 'by-own-key', key: '订单:处理中', owner: 'dead-process' }

/** `redis.json`: all keys with their remaining time to live. */
export type RedisDump = readonly {
  readonly key: string
  readonly value: string
  readonly ttlMs: number
}[]

const KEYS_BY_GROUP: Readonly<Record<string, IdempotenceKey>> = {
  'by-id': 'messageId',
  'by-key': 'messageKey',
  'by-own-key': ({ properties }) => `订单:${properties.get('orderId')}`,
}
export const KEY_GROUPS = Object.keys(KEYS_BY_GROUP)

/**
 * Consumes the `count` messages of Orders from the first on, with each kind of key.
 * @param run makes the names of the consumer groups unique, so that they have no offsets
 * @returns the sorted ids of the messages that reached the application, by the store's group
 */
export async function consumeOrders<Transaction>(
  deployment: Deployment,
  { run, count }: { readonly run: string; readonly count: number },
  storeOf: (group: string) => IdempotenceStore<Transaction>,
): Promise<Record<string, readonly string[]>> {
  const consume = async (group: string, key: IdempotenceKey) => {
    const processed: string[] = []
    const finished = new Set<string>()
    const listener = idempotent<Transaction>(
      async (messages) => {
        processed.push(...messages.map(({ messageId }) => messageId))
        return 'success'
      },
      { store: storeOf(group), key },
    )
    await using _consumer = await PushConsumer.start({
      ...deployment.clientOptions(USERS.billing),
      group: `${group}-${run}`,
      consumeFrom: 'first',
      subscriptions: { Orders: '*' },
      onMessage: async (messages, context) => {
        const result = await listener(messages, context)
        if (result === 'success') for (const { messageId } of messages) finished.add(messageId)
        return result
      },
    })
    await until(() => finished.size === count)
    return [group, processed.toSorted()] as const
  }
  const consumers = Object.entries(KEYS_BY_GROUP).map(([group, key]) => consume(group, key))
  return Object.fromEntries(await Promise.all(consumers))
}
