/**
 * Goal: work in the transaction of its key takes effect exactly once in MariaDB, different keys
 * stay different, and a table that cannot guarantee both is rejected.
 */
import { createPool as createCallbackPool } from 'mysql2'
import mysql from 'mysql2/promise'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { type IdempotentListener, idempotent, mysqlStore } from '../../../../net/client/index.ts'
import { MARIADB_MISSING, MariadbServer } from '../../../helpers/mariadb-server.ts'
import { consumeWithKill } from './killed-consumer.ts'
import { deliver } from './listener-calls.ts'

const COLUMNS = 'consumer_group varbinary(255), message_key varbinary(255)'
const KEY = 'PRIMARY KEY (consumer_group, message_key)'

describe.skipIf(MARIADB_MISSING !== '')(`with MariaDB${MARIADB_MISSING}`, () => {
  let server: MariadbServer
  let pool: mysql.Pool

  beforeAll(async () => {
    server = await MariadbServer.start()
    pool = mysql.createPool(server.place)
    await pool.query(`CREATE TABLE consumed_messages (${COLUMNS}, ${KEY})`)
    await pool.query('CREATE TABLE totals (id int PRIMARY KEY, total int)')
  })
  beforeEach(async () => {
    await pool.query('REPLACE INTO totals VALUES (1, 0)')
    await pool.query('DELETE FROM consumed_messages')
  })
  afterAll(async () => {
    await pool?.end()
    await server?.[Symbol.asyncDispose]()
  })

  const valueOf = async (sql: string): Promise<unknown> =>
    Object.values((await pool.query<mysql.RowDataPacket[]>(sql))[0][0]!)[0]
  const total = () => valueOf('SELECT total FROM totals WHERE id = 1')
  const add: IdempotentListener<mysql.PoolConnection> = async (messages, _context, transaction) => {
    await transaction.query(`UPDATE totals SET total = total + ${messages.length} WHERE id = 1`)
    return 'success'
  }
  const wrap = (listener = add, options: { group?: string; table?: string } = {}) =>
    idempotent(listener, { store: mysqlStore(pool, { group: 'g', ...options }) })

  test('each group consumes a message once, also in a batch', async () => {
    for (const group of ['a', 'A', 'a', 'A']) {
      expect(await deliver(wrap(add, { group }), '1', '2')).toBe('success')
    }
    await deliver(wrap(add, { group: 'a' }), '2', '3')
    expect(await total()).toBe(5)
  })

  test('keys that differ in case, blanks, or beyond the column stay different', async () => {
    await using lax = mysql.createPool({ ...server.place, connectionLimit: 1, rowsAsArray: true })
    await lax.query(`SET sql_mode = 'NO_BACKSLASH_ESCAPES,ANSI_QUOTES'`)
    const long = '订单'.repeat(200)
    const ids = ['ab', 'AB', 'ab ', 'é', 'e', '😀', '😁', "'\\", `${long}1`, `${long}2`]
    const wrapped = idempotent(add, { store: mysqlStore(lax, { group: 'g' }) })
    for (const id of [...ids, ...ids]) await deliver(wrapped, id)
    expect(await total()).toBe(ids.length)
  })

  test('a key without a topic still counts', async () => {
    await pool.query(`INSERT INTO consumed_messages VALUES ('g', 'old')`)
    await deliver(wrap(), 'old', 'new')
    expect(await total()).toBe(1)
  })

  test.each([
    ['no_key', `(${COLUMNS})`, 'no PRIMARY KEY'],
    ['prefix', `(${COLUMNS}, PRIMARY KEY (consumer_group, message_key(8)))`, 'no PRIMARY KEY'],
    ['shared', `(${COLUMNS}, ${KEY}, UNIQUE (message_key))`, 'another unique key'],
    ['folding', `(${COLUMNS.replaceAll('varbinary', 'varchar')}, ${KEY})`, 'not varbinary'],
    ['no_rollback', `(${COLUMNS}, ${KEY}) ENGINE=MyISAM`, 'no transactions'],
  ])('the table %s is rejected before any work', async (table, definition, flaw) => {
    await pool.query(`CREATE TABLE ${table} ${definition}`)
    await expect(deliver(wrap(add, { table }), '1')).rejects.toMatchObject({
      code: 'CLIENT_OPTION_INVALID',
      message: expect.stringContaining(flaw),
    })
    expect(await total()).toBe(0)
  })

  test('a table with a surrogate key is accepted', async () => {
    const keys = 'id serial PRIMARY KEY, UNIQUE one (message_key, consumer_group)'
    await pool.query(`CREATE TABLE numbered (${COLUMNS}, ${keys})`)
    for (const id of ['1', '1', '2']) await deliver(wrap(add, { table: 'shop.numbered' }), id)
    expect(await total()).toBe(2)
  })

  test('the work of a listener that returns later is rolled back', async () => {
    const putOff = wrap((...given) => add(...given).then(() => 'later'))
    expect(await deliver(putOff, '1', '2')).toBe('later')
    expect(await total()).toBe(0)
    await deliver(wrap(), '1', '2')
    expect(await total()).toBe(2)
  })

  test('two members with the same batch: the second waits, and does not work', async () => {
    const [started, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const slow = wrap(async (...given) => {
      started.resolve()
      await end.promise
      return add(...given)
    })
    const first = deliver(slow, '1', '2')
    await started.promise
    const second = deliver(wrap(), '2', '1')
    const waiting = 'SELECT count(*) FROM information_schema.innodb_lock_waits'
    // InnoDB refreshes this table only after 100 ms without a read.
    await expect.poll(() => valueOf(waiting), { interval: 200 }).toBe(1)
    end.resolve()
    expect(await Promise.all([first, second])).toEqual(['success', 'success'])
    expect(await total()).toBe(2)
  })

  test('a deadlock that the listener ignores does not count as consumed', async () => {
    await pool.query('REPLACE INTO totals VALUES (2, 0)')
    const locked = [Promise.withResolvers<void>(), Promise.withResolvers<void>()] as const
    const crossing = (own: 0 | 1, other: 0 | 1) =>
      wrap(async (_messages, _context, transaction) => {
        await transaction.query(`UPDATE totals SET total = total + 1 WHERE id = ${own + 1}`)
        locked[own].resolve()
        await locked[other].promise
        const second = `UPDATE totals SET total = total + 1 WHERE id = ${other + 1}`
        await Promise.allSettled([transaction.query(second)])
        return 'success'
      })
    const calls = [deliver(crossing(0, 1), '1'), deliver(crossing(1, 0), '2')]
    const outcomes = (await Promise.allSettled(calls)).map(({ status }) => status)
    expect(outcomes.toSorted()).toEqual(['fulfilled', 'rejected'])
    await deliver(wrap(), '1', '2')
    expect(await total()).toBe(2)
  })

  test('a server that is killed during the work: the message is consumed afterwards', async () => {
    const cut = wrap(async (...given) => {
      await add(...given)
      await server.kill()
      return 'success'
    })
    await expect(deliver(cut, '1')).rejects.toThrow(/connection|socket|EPIPE|ECONNRESET/i)
    await server.start()
    await expect.poll(() => deliver(wrap(), '1').catch(String)).toBe('success')
    expect(await total()).toBe(1)
  })

  test('a consumer killed in its work: the work takes effect once', async () => {
    await consumeWithKill({ store: 'mysql', step: 'in', env: server.env })
    expect(await total()).toBe(1)
  })
})

test('rejects a pool with callbacks', () => {
  expect(() => mysqlStore(createCallbackPool({}) as never, { group: 'g' })).toThrow(
    'mysql2/promise',
  )
})
