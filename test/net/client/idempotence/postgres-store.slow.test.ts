/**
 * Goal: work in the transaction of its key takes effect exactly once: when a consumer is killed,
 * when two members have the same message, and when statements or connections fail.
 */
import { hash } from 'node:crypto'
import pg from 'pg'
import { afterAll, beforeAll, beforeEach, describe, expect, expectTypeOf, test } from 'vitest'
import {
  type ClaimStore,
  type IdempotenceStore,
  type IdempotentListener,
  idempotent,
  type MessageListener,
  postgresStore,
} from '../../../../net/client/index.ts'
import { POSTGRES_MISSING, PostgresServer } from '../../../helpers/postgres-server.ts'
import { consumeWithKill, type KillStep } from './killed-consumer.ts'
import { deliver } from './listener-calls.ts'

const TABLES = `CREATE TABLE consumed_messages (consumer_group text, message_key text,
    PRIMARY KEY (consumer_group, message_key));
  CREATE TABLE totals (total integer CHECK (total < 100));
  INSERT INTO totals VALUES (0)`
const ADD = 'UPDATE totals SET total = total + 1'

describe.skipIf(POSTGRES_MISSING !== '')(`with PostgreSQL${POSTGRES_MISSING}`, () => {
  let server: PostgresServer
  let pool: pg.Pool

  beforeAll(async () => {
    server = await PostgresServer.start()
    pool = new pg.Pool(server.place)
    // Tests end connections of the pool.
    pool.on('error', () => undefined)
    await pool.query(TABLES)
  })
  beforeEach(async () => {
    await pool.query('UPDATE totals SET total = 0; DELETE FROM consumed_messages')
  })
  afterAll(async () => {
    await pool?.end()
    await server?.[Symbol.asyncDispose]()
  })

  test('keys that are too long for an index are recognized, also stored ones', async () => {
    const store = postgresStore(pool, { group: 'g' })
    const insert = (key: string) => store.transaction((client) => store.insert(client, key))
    const long = Array.from({ length: 100 }, (_, at) => hash('sha256', `${at}`, 'base64')).join(' ')
    const edge = [2_679, 2_680].map((length) => long.slice(0, length))
    for (const key of [long, `${long}.`, ...edge, 'a\0b']) {
      expect([await insert(key), await insert(key)]).toEqual([true, false])
    }
    const compressed = 'k'.repeat(5_000)
    await pool.query("INSERT INTO consumed_messages VALUES ('g', $1)", [compressed])
    expect(await insert(compressed)).toBe(false)
  })

  const total = async (): Promise<number> => {
    const { rows } = await pool.query<{ readonly total: number }>('SELECT total FROM totals')
    return rows[0]!.total
  }
  const wrap = (listener: IdempotentListener<pg.PoolClient>, group = 'g'): MessageListener =>
    idempotent(listener, { store: postgresStore(pool, { group }) })
  const add: IdempotentListener<pg.PoolClient> = async (messages, _context, transaction) => {
    for (const _ of messages) await transaction.query(ADD)
    return 'success'
  }

  test('each group consumes a message once, also in a batch', async () => {
    for (const group of ['a', 'b', 'a', 'b']) {
      expect(await deliver(wrap(add, group), '1', '2')).toBe('success')
    }
    expect(await deliver(wrap(add, 'a'), '2', '3')).toBe('success')
    expect(await total()).toBe(5)
  })

  test('a table without the unique key is rejected before any work', async () => {
    await pool.query('CREATE TABLE loose (consumer_group text, message_key text)')
    const store = postgresStore(pool, { group: 'g', table: 'loose' })
    await expect(deliver(idempotent(add, { store }), '1')).rejects.toMatchObject({
      code: 'CLIENT_OPTION_INVALID',
      message: expect.stringContaining('no PRIMARY KEY or UNIQUE (consumer_group, message_key)'),
    })
    expect(await total()).toBe(0)
  })

  test('the work of a listener that puts messages off is undone, and done later', async () => {
    const putOff = wrap(async (messages, context, transaction) => {
      await add(messages, context, transaction)
      return 'later'
    })
    expect(await deliver(putOff, '1', '2')).toBe('later')
    expect(await total()).toBe(0)
    await deliver(wrap(add), '1', '2')
    expect(await total()).toBe(2)
  })

  test('two members with the same batch: the second waits, and does not work', async () => {
    const [started, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const slow = wrap(async (messages, context, transaction) => {
      started.resolve()
      await end.promise
      return add(messages, context, transaction)
    })
    const first = deliver(slow, '1', '2')
    await started.promise
    const second = deliver(wrap(add), '2', '1')
    const waiting = `SELECT count(*)::int AS n FROM pg_stat_activity WHERE wait_event_type = 'Lock'`
    const waitingCount = async (): Promise<unknown> => (await pool.query(waiting)).rows[0].n
    await expect.poll(waitingCount).toBe(1)
    end.resolve()
    expect(await Promise.all([first, second])).toEqual(['success', 'success'])
    expect(await total()).toBe(2)
  })

  test('a failed statement that the listener ignores does not count as consumed', async () => {
    const careless = wrap(async (messages, context, transaction) => {
      await add(messages, context, transaction)
      await expect(transaction.query('UPDATE totals SET total = 100')).rejects.toThrow('check')
      return 'success'
    })
    await expect(deliver(careless, '1')).rejects.toThrow('a statement of the listener had failed')
    expect(await total()).toBe(0)
    await deliver(wrap(add), '1')
    expect(await total()).toBe(1)
  })

  test('a connection that is lost in the work: the message comes again', async () => {
    const cut = wrap(async (messages, context, transaction) => {
      await add(messages, context, transaction)
      const { rows } = await transaction.query('SELECT pg_backend_pid() AS pid')
      const lost = new Promise((resolve) => transaction.once('end', resolve))
      await pool.query('SELECT pg_terminate_backend($1)', [rows[0].pid])
      await lost
      return 'success'
    })
    await expect(deliver(cut, '1')).rejects.toThrow(/connection/i)
    expect(await total()).toBe(0)
    expect(await deliver(wrap(add), '1')).toBe('success')
    expect(await total()).toBe(1)
  })

  test('while PostgreSQL is away no message is consumed or lost', async () => {
    await server.kill()
    await expect(deliver(wrap(add), '1')).rejects.toThrow(/connect/i)
    await server.start()
    await expect.poll(() => deliver(wrap(add), '1').catch(String)).toBe('success')
    expect(await total()).toBe(1)
  })

  test.each<KillStep>(['before', 'in', 'after'])(
    'a consumer killed %s its work: the work takes effect once',
    async (step) => {
      await consumeWithKill({ store: 'postgres', step, env: server.env })
      expect(await total()).toBe(1)
    },
  )
})

test('refuses wrong options', () => {
  const pool = new pg.Pool()
  expect(() => postgresStore(pool, { group: '' })).toThrow('option group ')
  expect(() => postgresStore(pool, { group: 'g', table: 'a; b' })).toThrow('option table ')
})

test('a listener that needs a transaction takes no store without one', () => {
  expectTypeOf<ClaimStore>().toExtend<IdempotenceStore>()
  expectTypeOf<ClaimStore>().not.toExtend<IdempotenceStore<pg.PoolClient>>()
})
