/** The programs of the log library's guide are killed at random times, and then finish. */
// oxlint-disable vitest/no-standalone-expect -- the methods run inside the tests

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { type LogReader, openReader } from '../../workers/index.ts'
import { AgenaProcess } from '../helpers/agena-process.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { linkPackages } from './snippet-programs.ts'
import { snippetsIn } from './snippets.ts'

const KILL_COUNT = 2
const ACCOUNT_COUNT = 1000
const ENDLESS = '1000000000'
/** Makes the snapshot of the write-ahead log larger than a message, and than a segment. */
const BALLAST = `ballast: '€'.repeat(3_500_000)`
const WAIT = { timeout: 60_000, interval: 10 }
const GUIDE = snippetsIn(readFileSync(join(packageRoot, 'docs/store-library.md'), 'utf8'), 'ts')

vi.setConfig({ testTimeout: 180_000 })

/** The program that opens a store, in a folder of its own. */
class Program implements AsyncDisposable {
  /** Only for the program: this process would keep a mode, and it runs other files too. */
  env: Record<string, string> = {}
  readonly #folder = temporaryFolder('guide')
  readonly #path = join(this.#folder.path, 'program.mts')
  readonly #store: string
  #reader: LogReader | undefined

  /** Runs it once, which creates its store. */
  static async create(store: string, ...words: string[]): Promise<Program> {
    const program = new Program(store)
    const { code } = GUIDE.find((one) => one.code.includes(`'./${store}'`))!
    writeFileSync(program.#path, code.replace('next: 0 }', `next: 0, ${BALLAST} }`))
    await program.finish('0', ...words)
    return program
  }

  private constructor(store: string) {
    this.#store = join(this.#folder.path, store)
    linkPackages(this.#folder.path)
  }

  start(...words: string[]): AgenaProcess {
    return new AgenaProcess(words, { module: this.#path, cwd: this.#folder.path, env: this.env })
  }

  async finish(...words: string[]): Promise<string> {
    await using program = this.start(...words)
    const { exitCode, stderr, stdout } = await program.ended
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' })
    return stdout
  }

  /** Kills it several times while it appends to a topic. @returns all of its output */
  async kill(
    topic: string,
    word = '',
    afterKill?: (output: string) => Promise<void>,
  ): Promise<string> {
    const random = new SeededRandom()
    let output = ''
    for (let round = 0; round < KILL_COUNT; round += 1) {
      const before = await this.count(topic)
      await using program = this.start(ENDLESS, word)
      // A start flushes what the kill has left.
      await vi.waitUntil(async () => (await this.count(topic)) > before, WAIT)
      const started = await this.count(topic)
      await vi.waitUntil(async () => (await this.count(topic)) > started, WAIT)
      await sleep(random.below(100))
      program.child.kill('SIGKILL')
      const { stderr, stdout } = await program.ended
      expect(stderr).toBe('')
      await afterKill?.(stdout)
      output += stdout
    }
    return output
  }

  async count(topic: string): Promise<number> {
    return (await (await this.reader()).range(topic)).maxOffset
  }

  /** A position of a program that truncates; 0 while it does. */
  async position(name: string): Promise<number> {
    try {
      await using reader = await openReader(this.#store)
      return (await reader.position(name)) ?? 0
    } catch (error) {
      if (systemErrorCode(error) !== 'STORE_GENERATION_CHANGED') throw error
      return 0
    }
  }

  async reader(): Promise<LogReader> {
    this.#reader ??= await openReader(this.#store)
    return this.#reader
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reader?.close()
    this.#folder[Symbol.dispose]()
  }
}

test.each(['native', 'portable'])(
  'the event store loses no transfer and no half of one, and projects each event once: %s',
  async (mode) => {
    await using program = await Program.create('bank')
    if (mode === 'portable') program.env = { AGENA_FILE_ACCESS: mode }
    const accounts = `${ACCOUNT_COUNT}`
    await program.finish(accounts, accounts)
    await program.kill('accounts', accounts, async (output) => {
      const acknowledged = Number.parseInt(output.trimEnd().split('\n').at(-1) || '0', 10)
      await program.finish('0')
      expect(await program.count('accounts')).toBeGreaterThanOrEqual(2 * acknowledged)
    })
    expect(await auditBank(await program.reader())).toBe(ACCOUNT_COUNT)
  },
)

/** Compares the topic with its streams and its projection. @returns the number of accounts */
async function auditBank(reader: LogReader): Promise<number> {
  const accounts = new Map<string | undefined, number[]>()
  const statements = reader.queue('statements', { codec: 'text' }).scan()
  const faults: string[] = []
  let debit = 0
  for await (const { value, queueOffset, record } of reader.queue<number>('accounts').scan()) {
    const amounts = accounts.get(record.stream) ?? []
    accounts.set(record.stream, amounts)
    if (amounts.push(value) - 1 !== record.streamOffset) faults.push(`offset of ${queueOffset}`)
    if (amounts.reduce((sum, one) => sum + one, 100) < 0) faults.push(`overdraft ${queueOffset}`)
    if (debit === 0 ? value > 0 : value !== -debit) faults.push(`half a transfer ${queueOffset}`)
    debit += value
    const line = (await statements.next()).value?.value
    if (line !== `${record.stream}: ${value}`) faults.push(`statement ${queueOffset}`)
  }
  for await (const { stream } of reader.streams('accounts')) {
    const amounts: number[] = []
    for await (const { value } of reader.stream<number>('accounts', stream).scan())
      amounts.push(value)
    if (amounts.join() !== accounts.get(stream)?.join()) faults.push(`events of ${stream}`)
  }
  expect([faults.slice(0, 10), debit, (await statements.next()).done]).toEqual([[], 0, true])
  return accounts.size
}

test('the write-ahead log applies each change once', async () => {
  await using program = await Program.create('wal')
  await program.kill('changes')
  const total = (Math.ceil((await program.count('changes')) / 1000) + 2) * 1000
  expect(await program.finish(`${total}`)).toBe(`${total / 50}\n`)
  expect((await (await program.reader()).range('changes')).minOffset).toBeGreaterThan(0)
})

test('the Raft log keeps its term, and no replaced entry returns', async () => {
  await using program = await Program.create('raft')
  const random = new SeededRandom()
  for (let round = 0; round < KILL_COUNT; round += 1) {
    // It spends most of its time in truncations.
    const before = await program.position('term')
    await using running = program.start(ENDLESS)
    await vi.waitUntil(async () => (await program.position('term')) > before + 2, WAIT)
    await sleep(random.below(100))
    running.child.kill('SIGKILL')
    expect((await running.ended).stderr).toBe('')
  }
  const lines = (await program.finish('0')).trimEnd().split('\n')
  const terms = lines.map((line) => Number(line.split(' ')[1]))
  expect(lines).toEqual(terms.map((term, at) => `${100 + at} ${term}`))
  // Each term has replaced the second entry of the one before.
  const replaced = terms.slice(0, -1)
  expect(replaced).toEqual([...new Set(replaced)].sort((left, right) => left - right))
  expect(await program.position('term')).toBeGreaterThanOrEqual(terms.at(-1)!)
})

test('the outbox delivers every message, and stays within its limit', async () => {
  await using program = await Program.create('outbox')
  const output = (await program.kill('mail')) + (await program.finish('0'))
  const count = await program.count('mail')
  const wanted = Array.from({ length: Math.ceil(count / 400) }, (_, at) => `sent ${400 * at}`)
  expect([...new Set(output.trimEnd().split('\n'))]).toEqual(wanted)
  const reader = await program.reader()
  const { minOffset, maxOffset } = await reader.range()
  expect(await reader.position('sent')).toBe(count)
  expect(maxOffset - minOffset).toBeLessThan(65_536)
})

test('the reader follows through the kills of the writer', async () => {
  await using program = await Program.create('feed', 'writer')
  await using reader = program.start(ENDLESS, 'reader')
  await program.kill('ticks', 'writer')
  await program.finish('0', 'writer')
  const length = await program.count('ticks')
  await expect
    .poll(() => reader.stdout, WAIT)
    .toBe(Array.from({ length }, (_, tick) => `{ tick: ${tick} }\n`).join(''))
})
