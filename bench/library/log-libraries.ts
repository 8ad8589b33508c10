/**
 * Our log library and its alternatives for Node, with the same durability. The others store
 * messages by number, with their tags, keys and properties, but build no queues. The databases
 * index the keys.
 */
import { once } from 'node:events'
import { createWriteStream, fdatasync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { I32_BYTES } from '../../engine/base/units.ts'
import type { LogMessage, LogStoreOptions } from '../../workers/index.ts'
import { load, openLmdb, openSqlite, type Task } from './peer.ts'

/** Open log library. */
export interface LogLibrary {
  append(message: LogMessage): Promise<unknown>
  appendBatch(messages: readonly LogMessage[]): Promise<unknown>
  /** Reads all messages in order. @returns their size */
  scan?(): Promise<number>
  close(): Promise<void>
}

/** Opens a library with an empty folder. @param options for Agena */
export async function openLibrary(task: Task, options?: LogStoreOptions): Promise<LogLibrary> {
  const { contender, directory, flush } = task
  if (contender === 'lmdb') return lmdbLog(task)
  if (contender === 'better-sqlite3') return sqliteLog(task)
  if (contender === 'write stream') return writeStreamLog(task)
  const store = await (await load(contender)).openStore(directory, { flush, ...options })
  return {
    append: (message) => store.append(message),
    appendBatch: (messages) => store.appendBatch(messages),
    scan: async () => {
      let bytes = 0
      for await (const page of store.scan({ topic: 'log' }).pages()) {
        for (const { body } of page) bytes += body.length
      }
      return bytes
    },
    close: () => store.close(),
  }
}

/** The size of the text, a text with all fields, and the body; or a body that has no fields. */
function valueOf({ topic, tags = '', keys, properties, body }: LogMessage): Uint8Array {
  if (tags === '' && keys === undefined && properties === undefined) return body
  let text = `${topic}\n${tags}\n${keys?.join(' ') ?? ''}`
  for (const [name, value] of properties ?? []) text += `\n${name}=${value}`
  const textBytes = Buffer.byteLength(text)
  const bytes = Buffer.allocUnsafe(I32_BYTES + textBytes + body.length)
  bytes.writeUInt32BE(textBytes)
  bytes.write(text, I32_BYTES)
  bytes.set(body, I32_BYTES + textBytes)
  return bytes
}

async function lmdbLog(task: Task): Promise<LogLibrary> {
  const root = await openLmdb(task)
  const log = root.openDB({ name: 'log', keyEncoding: 'uint32', encoding: 'binary' })
  const index = root.openDB({ name: 'keys', dupSort: true, encoding: 'ordered-binary' })
  let next = 0
  const append = (message: LogMessage): Promise<boolean> => {
    next += 1
    for (const key of message.keys ?? []) void index.put(key, next)
    return log.put(next, valueOf(message))
  }
  return {
    append,
    appendBatch: (messages) =>
      root.batch(() => {
        for (const message of messages) void append(message)
      }),
    scan: async () => {
      let bytes = 0
      for (const { value } of log.getRange()) bytes += value.length
      return bytes
    },
    close: () => root.close(),
  }
}

const SQLITE_SCHEMA = `create table log (id integer primary key, value blob);
  create table keys (key text, id integer, primary key (key, id)) without rowid`

async function sqliteLog(task: Task): Promise<LogLibrary> {
  const { database, joinTransaction } = await openSqlite(task, SQLITE_SCHEMA)
  const insert = database.prepare('insert into log (value) values (?)')
  const insertKey = database.prepare('insert or ignore into keys values (?, ?)')
  const append = (message: LogMessage): Promise<void> => {
    const committed = joinTransaction()
    const { lastInsertRowid: id } = insert.run(valueOf(message))
    for (const key of message.keys ?? []) insertKey.run(key, id)
    return committed
  }
  return {
    append,
    appendBatch: (messages) => messages.map(append).at(-1)!,
    scan: async () => {
      let bytes = 0
      const values = database.prepare('select value from log').pluck().iterate()
      for (const value of values) bytes += value.length
      return bytes
    },
    close: async () => database.close(),
  }
}

/** Writes the messages to a file. With sync flush, all waiting writes share one fdatasync. */
function writeStreamLog({ directory, flush }: Task): LogLibrary {
  const stream = createWriteStream(join(directory, 'log'))
  const opened = once(stream, 'open')
  let running: Promise<void> | undefined
  let following: Promise<void> | undefined
  const sync = async (): Promise<void> => {
    const [[fd]] = await Promise.all([opened, running])
    following = undefined
    return (running = promisify(fdatasync)(fd))
  }
  const write = async (bytes: Uint8Array): Promise<void> => {
    await new Promise<void>((resolve, reject) => {
      stream.write(bytes, (error) => (error instanceof Error ? reject(error) : resolve()))
    })
    if (flush === 'sync') await (following ??= sync())
  }
  return {
    append: (message) => write(valueOf(message)),
    appendBatch: (messages) => write(Buffer.concat(messages.map(valueOf))),
    close: () => new Promise((resolve) => stream.end(resolve)),
  }
}
