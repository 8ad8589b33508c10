/**
 * Goal: the store in Redis keeps its promises with both common clients, when a consumer is killed,
 * and when Redis is.
 */
import { Redis } from 'ioredis'
import { createClient } from 'redis'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  type ClaimStore,
  idempotent,
  type RedisClient,
  redisStore,
} from '../../../../net/client/index.ts'
import { REDIS_MISSING, RedisServer } from '../../../helpers/redis-server.ts'
import { describeClaimStore } from './claim-store-rules.ts'
import { consumeWithKill, type KillStep } from './killed-consumer.ts'
import { deliver } from './listener-calls.ts'

describe.skipIf(REDIS_MISSING !== '')(`with Redis${REDIS_MISSING}`, () => {
  let server: RedisServer
  let io: Redis
  const clients: { readonly isReady: boolean; readonly destroy: () => void }[] = []

  beforeAll(async () => {
    server = await RedisServer.start()
    io = new Redis(server.path, { maxRetriesPerRequest: 0, retryStrategy: () => 10 })
    // Tests kill the server.
    io.on('error', () => undefined)
  })
  afterAll(async () => {
    for (const client of clients) client.destroy()
    io?.disconnect()
    await server?.[Symbol.asyncDispose]()
  })

  const newNodeRedis = async (): Promise<RedisClient> => {
    const client = createClient({ socket: { path: server.path, tls: false } })
    client.on('error', () => undefined)
    clients.push(client)
    return client.connect()
  }

  describe('and ioredis', () => {
    describeClaimStore(() => redisStore(io, { group: 'io' }))
  })

  describe('and node-redis', () => {
    let store: ClaimStore
    beforeAll(async () => {
      store = redisStore(await newNodeRedis(), { group: 'node' })
    })
    describeClaimStore(() => store)
  })

  test('each group consumes a message, whichever client it has', async () => {
    const seen: string[] = []
    const consumerOf = (group: string, client: RedisClient) =>
      idempotent(
        async () => {
          seen.push(group)
          return 'success'
        },
        { store: redisStore(client, { group }) },
      )
    const node = await newNodeRedis()
    for (const client of [io, node]) {
      for (const group of ['a', 'b']) await deliver(consumerOf(group, client), 'shared')
    }
    expect(seen).toEqual(['a', 'b'])
  })

  test('a key is forgotten after keepMs', async () => {
    const store = redisStore(io, { group: 'short', keepMs: 30 })
    await store.settle('k', 'a', true)
    const claim = { owner: 'b', claimMs: 60_000 }
    expect(await store.claim('k', claim)).toBe('done')
    await expect.poll(() => store.claim('k', claim), { interval: 5 }).toBe('claimed')
  })

  test('while Redis is away no message is consumed or lost, and done ones stay done', async () => {
    const seen: string[] = []
    const wrapped = idempotent(
      async ([message]) => {
        seen.push(message!.messageId)
        return 'success'
      },
      { store: redisStore(io, { group: 'restart' }) },
    )
    await deliver(wrapped, 'first')
    await server.kill()
    await expect(deliver(wrapped, 'second')).rejects.toThrow(/retries|connection/i)
    expect(seen).toEqual(['first'])
    await server.start()
    const tryBoth = async () => {
      await deliver(wrapped, 'first')
      return deliver(wrapped, 'second')
    }
    await expect.poll(() => tryBoth().catch(String)).toBe('success')
    expect(seen).toEqual(['first', 'second'])
  })

  test('a client that waits for Redis does the work once Redis is back', async () => {
    const seen: string[] = []
    const wrapped = idempotent(
      async ([message]) => {
        seen.push(message!.messageId)
        return 'success'
      },
      { store: redisStore(await newNodeRedis(), { group: 'waiting' }) },
    )
    await deliver(wrapped, 'first')
    await server.kill()
    await expect.poll(() => clients.every(({ isReady }) => !isReady)).toBe(true)
    const pending = deliver(wrapped, 'second')
    await server.start()
    expect(await pending).toBe('success')
    await deliver(wrapped, 'first', 'second')
    expect(seen).toEqual(['first', 'second'])
  })

  test.each<['memory' | 'redis', KillStep, number]>([
    ['memory', 'before', 1],
    ['memory', 'in', 2],
    ['memory', 'after', 2],
    ['redis', 'before', 1],
    ['redis', 'in', 2],
    ['redis', 'after', 1],
  ])('keys in %s, killed %s the work: it is done this often: %i', async (store, step, count) => {
    await io.del('total')
    await consumeWithKill({ store, step, env: server.env })
    expect(await io.get('total')).toBe(String(count))
  })
})

test('refuses wrong options', () => {
  const client = { call: async () => null }
  expect(() => redisStore(client, { group: '' })).toThrow('option group ')
  expect(() => redisStore(client, { group: 'g', keepMs: 0 })).toThrow('option keepMs ')
  expect(() => redisStore({} as never, { group: 'g' })).toThrow('a client of redis or ioredis')
})
