import { toError } from '../../../engine/base/realms.ts'
import { hashOf, keyTableOf, NO_UNIQUE_KEY, unfitTable } from './key-table.ts'
import type { TransactionStore } from './transaction-store.ts'

/** The members of a client of `pg` that {@link postgresStore} uses. */
export interface PostgresClient {
  query(
    text: string,
    values?: string[],
  ): Promise<{ readonly command: string; readonly rowCount: number | null }>
  on(event: 'error', listener: (error: Error) => void): unknown
  off(event: 'error', listener: (error: Error) => void): unknown
  release(error?: Error): void
}

/** The member of a `Pool` of `pg` that {@link postgresStore} uses. */
export interface PostgresPool<Client extends PostgresClient> {
  connect(): Promise<Client>
  connect(callback: (error: Error | undefined, client: Client | undefined) => void): void
}

/** Options of {@link postgresStore}. */
export interface PostgresStoreOptions {
  /** Consumer group. Groups do not share keys, so that each gets every message. */
  readonly group: string
  /** Table with the text columns `consumer_group` and `message_key`, which are unique together. A
   *  schema may stand before it. @default consumed_messages */
  readonly table?: string | undefined
}

/** SQLSTATE of an `ON CONFLICT` that matches no unique index. */
const INVALID_COLUMN_REFERENCE = '42P10'
/** Of group and key together. An entry of a B-tree has at most 2,704 bytes, with its headers. */
const INDEXED_BYTES_MAX = 2_680

/**
 * Creates a store in PostgreSQL. The listener gets the client with the open transaction as its
 * third argument, and must not commit or roll back itself. The pool stays yours to close.
 * @throws {ClientError} `CLIENT_OPTION_INVALID`
 */
export function postgresStore<Client extends PostgresClient>(
  pool: PostgresPool<Client>,
  options: PostgresStoreOptions,
): TransactionStore<Client> {
  const { group, table } = keyTableOf(options)
  const insert = `INSERT INTO ${table} (consumer_group, message_key) VALUES ($1, $2)
    ON CONFLICT (consumer_group, message_key) DO NOTHING`
  const select = `SELECT 1 FROM ${table} WHERE consumer_group = $1 AND message_key = $2`
  const keyBytesMax = INDEXED_BYTES_MAX - Buffer.byteLength(group)
  const fits = (key: string): boolean => Buffer.byteLength(key) <= keyBytesMax && isText(key)
  const isStored = async (client: Client, text: string): Promise<boolean> =>
    isText(text) && (await client.query(select, [group, text])).rowCount === 1
  return {
    transaction: (work) => inTransaction(pool, work),
    insert: async (client, key) => {
      // PostgreSQL compresses entries, so earlier releases could store some long keys as they are.
      if (!fits(key) && (await isStored(client, key))) return false
      try {
        return (await client.query(insert, [group, fits(key) ? key : hashOf(key)])).rowCount === 1
      } catch (error) {
        const isUnfit = Reflect.get(Object(error), 'code') === INVALID_COLUMN_REFERENCE
        throw isUnfit ? unfitTable(table, NO_UNIQUE_KEY, error) : error
      }
    },
    has: async (client, key) =>
      (await isStored(client, key)) || (!fits(key) && (await isStored(client, hashOf(key)))),
  }
}

/** The type `text` cannot hold U+0000. */
function isText(key: string): boolean {
  return !key.includes('\0')
}

async function inTransaction<Client extends PostgresClient, Result>(
  pool: PostgresPool<Client>,
  work: (client: Client) => Promise<Result>,
): Promise<Result> {
  const client = await pool.connect()
  // Without a listener, a connection that is lost between two queries ends the process. The next
  // query fails, which is enough.
  const ignore = (): void => undefined
  client.on('error', ignore)
  let broken: Error | undefined
  try {
    await client.query('BEGIN')
    const result = await work(client)
    const { command } = await client.query('COMMIT')
    // The answer is ROLLBACK, and no error, when the listener ignored a failed statement.
    if (command !== 'COMMIT') throw new Error('rolled back: a statement of the listener had failed')
    return result
  } catch (error) {
    broken = await rollBack(client)
    throw error
  } finally {
    client.off('error', ignore)
    // With an error, the pool closes the connection, and the server rolls back.
    client.release(broken)
  }
}

/** Rolls back. Returns the error if that fails. */
async function rollBack(client: PostgresClient): Promise<Error | undefined> {
  try {
    await client.query('ROLLBACK')
    return undefined
  } catch (error) {
    return toError(error)
  }
}
