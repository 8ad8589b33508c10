import { invalidOption } from '../instance/option-merge.ts'
import { hashOf, keyTableOf, NO_UNIQUE_KEY, unfitTable } from './key-table.ts'
import type { TransactionStore } from './transaction-store.ts'

/** The members of a pooled connection of `mysql2/promise` that {@link mysqlStore} uses. */
export interface MysqlConnection {
  query(sql: string, values?: Uint8Array[]): Promise<readonly [unknown, unknown]>
  release(): void
  destroy(): void
}

/** The member of a pool of `mysql2/promise` that {@link mysqlStore} uses. */
export interface MysqlPool<Connection extends MysqlConnection> {
  getConnection(): Promise<Connection>
}

/** Options of {@link mysqlStore}. */
export interface MysqlStoreOptions {
  /** Consumer group. Groups do not share keys, so that each gets every message. */
  readonly group: string
  /** InnoDB table with the `varbinary` columns `consumer_group` and `message_key`, which are unique
   *  together. A database may stand before it. @default consumed_messages */
  readonly table?: string | undefined
}

const ER_DUP_ENTRY = 1062
const COLUMNS = ['consumer_group', 'message_key'] as const
/** A longer key than its column holds is stored as its SHA-256 in hexadecimal. */
const HASH_BYTES = 64

/**
 * Creates a store in MySQL or MariaDB. The listener gets the connection with the open transaction
 * as its third argument, and must not commit or roll back itself. The pool stays yours to close.
 * @throws {ClientError} `CLIENT_OPTION_INVALID`
 */
export function mysqlStore<Connection extends MysqlConnection>(
  pool: MysqlPool<Connection>,
  options: MysqlStoreOptions,
): TransactionStore<Connection> {
  const { group, table } = keyTableOf(options)
  // Only the pool with callbacks has the method `promise`.
  if (typeof pool?.getConnection !== 'function' || 'promise' in pool) {
    throw invalidOption('pool', pool, 'a pool of mysql2/promise')
  }
  // `INSERT IGNORE` also hides other errors, and `ON DUPLICATE KEY` counts by a flag of the driver.
  const insert = `INSERT INTO ${table} (consumer_group, message_key) VALUES (?, ?)`
  const select = `SELECT 1 FROM ${table} WHERE consumer_group = ? AND message_key = ?`
  let widths: readonly number[] | undefined
  /** Bytes are independent of the connection's character set and SQL mode. */
  const valuesOf = async (connection: Connection, key: string): Promise<Buffer[]> => {
    widths ??= await inspect(connection, table)
    return widths.map((width, at) => fitted(at === 0 ? group : key, width))
  }
  return {
    transaction: (work) => inTransaction(pool, work),
    insert: async (connection, key) => {
      try {
        await connection.query(insert, await valuesOf(connection, key))
        return true
      } catch (error) {
        if (Reflect.get(Object(error), 'errno') === ER_DUP_ENTRY) return false
        throw error
      }
    },
    has: async (connection, key) => {
      const [rows] = await connection.query(select, await valuesOf(connection, key))
      return Array.isArray(rows) && rows.length > 0
    },
  }
}

function fitted(text: string, width: number): Buffer {
  const bytes = Buffer.from(text)
  if (bytes.length <= width) return bytes
  return Buffer.from(hashOf(text))
}

/**
 * Returns the widths of the two columns in bytes.
 * @throws {ClientError} `CLIENT_OPTION_INVALID` for a table that would lose or repeat messages
 */
async function inspect(connection: MysqlConnection, table: string): Promise<readonly number[]> {
  const [rows] = await connection.query(`SHOW CREATE TABLE ${table}`)
  // Whether the pool returns rows as objects or as arrays.
  const [, created] = Object.values(Array.isArray(rows) ? rows[0] : {})
  const definition = String(created).replaceAll(/[`"]/g, '')
  const widths = COLUMNS.map((column) => {
    const width = Number(
      new RegExp(`^ *${column} varbinary\\((\\d+)\\)`, 'im').exec(definition)?.[1],
    )
    if (width >= HASH_BYTES) return width
    const flaw = `${column} is not varbinary(${HASH_BYTES}) or wider: text ignores case or blanks`
    throw unfitTable(table, flaw)
  })
  const keys = [...definition.matchAll(/^ *(?:PRIMARY|UNIQUE) KEY [^(]*\((.*)\)/gm)]
  const columnsOfKeys = keys.map(([, columns = '']) => columns.toLowerCase().split(',').toSorted())
  const isOurs = (columns: readonly string[]): boolean => columns.join() === COLUMNS.join()
  if (!columnsOfKeys.some(isOurs)) throw unfitTable(table, NO_UNIQUE_KEY)
  const isStricter = (columns: readonly string[]): boolean =>
    !isOurs(columns) && columns.every((name) => COLUMNS.some((column) => name.startsWith(column)))
  if (columnsOfKeys.some(isStricter)) throw unfitTable(table, 'another unique key rejects new keys')
  // Some SQL modes leave the engine out.
  if (/^\) ENGINE=(MyISAM|Aria|MEMORY)\b/m.test(definition)) {
    throw unfitTable(table, 'its engine has no transactions')
  }
  return widths
}

async function inTransaction<Connection extends MysqlConnection, Result>(
  pool: MysqlPool<Connection>,
  work: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  const connection = await pool.getConnection()
  try {
    await connection.query('START TRANSACTION')
    await connection.query('SAVEPOINT agena_idempotent')
    const result = await work(connection)
    // A deadlock rolls back everything. If the listener ignores that, COMMIT succeeds and this
    // fails.
    await connection.query('RELEASE SAVEPOINT agena_idempotent')
    await connection.query('COMMIT')
    connection.release()
    return result
  } catch (error) {
    await connection.query('ROLLBACK').then(
      () => connection.release(),
      // The server rolls back when the connection ends.
      () => connection.destroy(),
    )
    throw error
  }
}
