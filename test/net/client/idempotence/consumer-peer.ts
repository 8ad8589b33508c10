/**
 * Consumer in a process of its own, which a test kills. It adds 1 to a number in a database for
 * each message, and prints how far it is. It stops for ever at the step that the last argument
 * names:
 *
 *   node consumer-peer.js NAME_SERVER TOPIC memory|redis|postgres|mysql before|in|after|never
 */
import process from 'node:process'
import {
  idempotent,
  type MessageListener,
  memoryStore,
  mysqlStore,
  PushConsumer,
  postgresStore,
  redisStore,
  type TransactionStore,
} from '../../../../net/client/index.ts'

const GROUP = 'counters'
const [nameServer = '', topic = '', storeName, stopAt] = process.argv.slice(2)

/** Prints a step. Never resolves at the one to stop at. */
async function reach(step: string): Promise<void> {
  console.log(`step ${step}`)
  if (step === stopAt) await new Promise(() => undefined)
}

async function withRedis(): Promise<MessageListener> {
  const { Redis } = await import('ioredis')
  const redis = new Redis(process.env['REDIS_URL']!)
  const store = storeName === 'memory' ? memoryStore() : redisStore(redis, { group: GROUP })
  return idempotent(
    async () => {
      await reach('before')
      await redis.incr('total')
      await reach('in')
      return 'success'
    },
    { store, claimMs: 500 },
  )
}

function withSql(
  store: TransactionStore<{ query(sql: string): Promise<unknown> }>,
): MessageListener {
  return idempotent(
    async (_messages, _context, transaction) => {
      await reach('before')
      await transaction.query('UPDATE totals SET total = total + 1')
      await reach('in')
      return 'success'
    },
    { store },
  )
}

/** Loads only the driver that it needs. */
async function open(): Promise<MessageListener> {
  const options = { group: GROUP }
  if (storeName === 'postgres') {
    const { Pool } = await import('pg')
    return withSql(postgresStore(new Pool(), options))
  }
  if (storeName !== 'mysql') return withRedis()
  const { createPool } = await import('mysql2/promise')
  return withSql(mysqlStore(createPool(process.env['MYSQL_URL']!), options))
}

const wrapped = await open()
await PushConsumer.start({
  nameServers: [nameServer],
  group: GROUP,
  subscriptions: { [topic]: '*' },
  consumeFrom: 'first',
  onMessage: async (messages, context) => {
    const result = await wrapped(messages, context)
    // Until this function returns, no offset is committed.
    await reach('after')
    console.log('result', result)
    return result
  },
})
