/** Streams of events with conditional appends, in Agena and in the databases. */
import { load, openLmdb, openSqlite, type Task } from './peer.ts'

export interface EventStore {
  /** Rejects, throws or resolves with false when the stream has an event at the offset. */
  append(stream: string, offset: number, body: Buffer): Promise<unknown>
  /** Passes on the bodies of a stream in order. */
  read(stream: string, take: (body: Buffer) => void): Promise<void> | void
  close(): Promise<void> | void
}

const TOPIC = 'accounts'
/** A page cache of 200 MiB, and the whole file mapped. */
const SQLITE_SCHEMA = `pragma cache_size = -204800; pragma mmap_size = 8000000000;
  create table if not exists events (stream text, offset integer, body blob,
    primary key (stream, offset)) without rowid`

export function openEventStore(task: Task): Promise<EventStore> {
  if (task.contender === 'lmdb') return lmdbEvents(task)
  return task.contender === 'better-sqlite3' ? sqliteEvents(task) : agenaEvents(task)
}

async function agenaEvents({ contender, directory, flush }: Task): Promise<EventStore> {
  const store = await (await load(contender)).openStore(directory, { flush })
  return {
    append: (stream, expectedOffset, body) =>
      store.append({ topic: TOPIC, stream, body, expectedOffset }),
    read: async (stream, take) => {
      for await (const page of store.scan({ topic: TOPIC, stream }).pages()) {
        for (const { body } of page) take(body)
      }
    },
    close: () => store.close(),
  }
}

/** Writing through the mapping is faster, unless each commit has to sync it. */
async function lmdbEvents(task: Task): Promise<EventStore> {
  const useWritemap = task.flush !== 'sync'
  const events = await openLmdb(task, { encoding: 'binary', useWritemap, noMemInit: true })
  return {
    append: (stream, offset, body) => {
      const key = [stream, offset]
      return events.ifNoExists(key, () => void events.put(key, body))
    },
    read: (stream, take) => {
      const range = events.getRange({ start: [stream, 0], end: [stream, Number.MAX_VALUE] })
      for (const { value } of range) take(value)
    },
    close: () => events.close(),
  }
}

async function sqliteEvents(task: Task): Promise<EventStore> {
  const { database, joinTransaction } = await openSqlite(task, SQLITE_SCHEMA)
  const insert = database.prepare('insert into events values (?, ?, ?)')
  const select = database.prepare('select body from events where stream = ? order by offset')
  const bodies = select.pluck()
  return {
    append: (stream, offset, body) => {
      const committed = joinTransaction()
      insert.run(stream, offset, body)
      return committed
    },
    read: (stream, take) => bodies.all(stream).forEach(take),
    close: () => database.close(),
  }
}
