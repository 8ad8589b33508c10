/** The four programs of the log library's guide are killed at random times, and then finish. */
// oxlint-disable vitest/no-standalone-expect -- the methods run inside the tests

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'
import { type LogReader, openReader } from '../../workers/index.ts'
import { AgenaProcess } from '../helpers/agena-process.ts'
import { rotation } from '../helpers/rotation.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { linkPackages, writeCompiled } from './snippet-programs.ts'
import { snippetsIn } from './snippets.ts'

const KILL_COUNT = 2
const ENDLESS = '1000000000'
const WAIT = { timeout: 60_000, interval: 10 }
const GUIDE = snippetsIn(readFileSync(join(packageRoot, 'docs/store-library.md'), 'utf8'), 'ts')

vi.setConfig({ testTimeout: 180_000 })

/** The program that opens a store, in a folder of its own. */
class Program implements AsyncDisposable {
  readonly #folder = temporaryFolder('guide')
  readonly #path = join(this.#folder.path, 'program.mjs')
  readonly #store: string
  #reader: LogReader | undefined

  /** Runs it once, which creates its store. */
  static async create(store: string, ...words: string[]): Promise<Program> {
    const program = new Program(store)
    await writeCompiled(
      program.#path,
      GUIDE.find(({ code }) => code.includes(`'./${store}'`))!.code,
    )
    await program.finish('0', ...words)
    return program
  }

  private constructor(store: string) {
    this.#store = join(this.#folder.path, store)
    linkPackages(this.#folder.path)
  }

  start(...words: string[]): AgenaProcess {
    return new AgenaProcess(words, { module: this.#path, cwd: this.#folder.path })
  }

  async finish(...words: string[]): Promise<string> {
    await using program = this.start(...words)
    const { exitCode, stderr, stdout } = await program.ended
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' })
    return stdout
  }

  /** Kills it several times while it appends to a topic. @returns all of its output */
  async kill(topic: string, ...words: string[]): Promise<string> {
    const random = new SeededRandom(Number(process.env['AGENA_SEED'] ?? rotation()))
    let output = ''
    for (let round = 0; round < KILL_COUNT; round += 1) {
      const before = await this.count(topic)
      await using program = this.start(ENDLESS, ...words)
      // A start flushes what the kill has left.
      await vi.waitUntil(async () => (await this.count(topic)) > before, WAIT)
      const started = await this.count(topic)
      await vi.waitUntil(async () => (await this.count(topic)) > started, WAIT)
      await sleep(random.below(100))
      program.child.kill('SIGKILL')
      const { stderr, stdout } = await program.ended
      expect(stderr).toBe('')
      output += stdout
    }
    return output
  }

  async count(topic: string): Promise<number> {
    return (await (await this.reader()).range(topic)).maxOffset
  }

  async reader(): Promise<LogReader> {
    this.#reader ??= await openReader(this.#store)
    return this.#reader
  }

  async values(topic: string, queueId: number): Promise<{ amount: number }[]> {
    const values: { amount: number }[] = []
    const queue = (await this.reader()).queue<{ amount: number }>(topic, { queueId })
    for await (const { value } of queue.scan()) values.push(value)
    return values
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reader?.close()
    this.#folder[Symbol.dispose]()
  }
}

test('the event store loses no half of a transfer, and projects each event once', async () => {
  await using program = await Program.create('bank')
  await program.kill('accounts')
  const lines = (await program.finish('1')).trimEnd().split('\n')
  const [first, second] = await Promise.all([0, 1].map((id) => program.values('accounts', id)))
  expect(second).toEqual(first!.map(({ amount }) => ({ amount: -amount })))
  expect(lines).toEqual(first!.map(({ amount }, offset) => `${offset}: ${amount}`))
})

test('the write-ahead log applies each change once', async () => {
  await using program = await Program.create('wal')
  await program.kill('changes')
  const total = (Math.ceil((await program.count('changes')) / 1000) + 2) * 1000
  expect(await program.finish(`${total}`)).toBe(`${total / 50} true\n`)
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
