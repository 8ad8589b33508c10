/**
 * Fills stores of the library in DIRECTORY, prints what they hold, and then closes them or kills
 * itself: `library-writer.js DIRECTORY SIGTERM|SIGKILL`.
 */
import { writeSync } from 'node:fs'
import { join } from 'node:path'
import { type LogStore, openStore } from '../../../../workers/index.ts'
import type { ExpectedRecord, ExpectedStore } from './fixture.ts'

type Message = Pick<ExpectedRecord, 'topic' | 'queueId' | 'keys' | 'body'>

class Writer {
  readonly store: LogStore
  readonly #positions: Record<string, number> = {}
  #records: ExpectedRecord[] = []

  constructor(store: LogStore) {
    this.store = store
  }

  get expected(): ExpectedStore {
    return { positions: this.#positions, records: this.#records }
  }

  async append(message: Message): Promise<void> {
    const { queueOffset, physicalOffset } = await this.store.append(message)
    this.#records.push({ ...message, queueOffset, physicalOffset })
  }

  async commit(messages: readonly Message[], positions: Record<string, number>): Promise<void> {
    const results = await this.store.commit(messages, { positions })
    for (const [at, { queueOffset, physicalOffset }] of results.entries()) {
      this.#records.push({ ...messages[at]!, queueOffset, physicalOffset })
    }
    Object.assign(this.#positions, positions)
  }

  async trimAllBut(count: number): Promise<void> {
    const start = await this.store.trim({ before: this.#records.at(-count)!.physicalOffset })
    if (start === 0) throw new Error('nothing was trimmed')
    this.#records = this.#records.filter(({ physicalOffset }) => physicalOffset >= start)
  }
}

/** Commits over two queues, each with a position. */
async function transfer(bank: Writer, ids: readonly number[]): Promise<void> {
  for (const id of ids) {
    const entry = (queueId: number, amount: number): Message => {
      const body = JSON.stringify({ id, amount, note: '转账' })
      return { topic: 'accounts', queueId, keys: [`transfer-${id}`], body }
    }
    await bank.commit([entry(id % 3, -id), entry((id + 1) % 3, id)], { statements: id })
  }
}

/** The record of the position `archived`, and the whole queue `greetings`, are trimmed. */
async function fillOutbox(outbox: Writer): Promise<void> {
  const greeting = { topic: 'greetings', queueId: 0, keys: [], body: 'trimmed' }
  await outbox.commit([greeting, greeting], { archived: 777, '投影/orders': 2 ** 53 - 1 })
  for (let id = 0; id < 60; id += 1) {
    const body = `mail ${id} `.repeat(1 + (id % 4) * 12)
    await outbox.append({ topic: 'mail', queueId: 0, keys: [`mail-${id}`], body })
  }
  await outbox.commit([], { sent: 40 })
  await outbox.trimAllBut(20)
}

const [directory = '', signal] = process.argv.slice(2)
const bank = new Writer(await openStore(join(directory, 'bank'), { size: 'small' }))
const limits = { size: 'small', segmentBytes: 8_192, logBytesMax: 131_072, flush: 'sync' } as const
const outbox = new Writer(await openStore(join(directory, 'outbox'), limits))
await transfer(bank, [1, 2, 3, 4, 5])
await bank.store.flush()
await fillOutbox(outbox)
// No flush and no checkpoint covers these.
await outbox.commit([], { sent: 45 })
await transfer(bank, [6, 7, 8])
writeSync(process.stdout.fd, JSON.stringify({ bank: bank.expected, outbox: outbox.expected }))
if (signal === 'SIGKILL') process.kill(process.pid, signal)
await Promise.all([bank.store.close(), outbox.store.close()])
