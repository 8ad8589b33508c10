/**
 * Consumer in a process of its own, which a test kills. It adds 1 to a number in a database for
 * each message, and prints how far it is. It stops for ever at the step that the third argument
 * names:
 *
 *   node consumer-peer.js NAME_SERVER memory|redis|postgres|mysql before|in|after|never
 */
import process from 'node:process'
import { Redis } from 'ioredis'
import mysql from 'mysql2/promise'
import pg from 'pg'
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
import { GROUP, TOPIC } from './killed-consumer.ts'

const [nameServer = '', storeName, stopAt] = process.argv.slice(2)

/** Prints a step. Never resolves at the one to stop at. */
async function reach(step: string): Promise<void> {
  console.log(`step ${step}`)
  if (step === stopAt) await new Promise(() => undefined)
}

function withRedis(): MessageListener {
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

function open(): MessageListener {
  const options = { group: GROUP }
  if (storeName === 'postgres') return withSql(postgresStore(new pg.Pool(), options))
  if (storeName !== 'mysql') return withRedis()
  return withSql(mysqlStore(mysql.createPool(process.env['MYSQL_URL']!), options))
}

const wrapped = open()
await PushConsumer.start({
  nameServers: [nameServer],
  group: GROUP,
  subscriptions: { [TOPIC]: '*' },
  consumeFrom: 'first',
  onMessage: async (messages, context) => {
    const result = await wrapped(messages, context)
    // Until this function returns, no offset is committed.
    await reach('after')
    console.log(`result ${result}`)
    return result
  },
})
