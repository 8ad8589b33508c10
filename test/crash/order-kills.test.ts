/**
 * Tests orderly consumption while a broker and members of a group are killed again and again. The
 * members write each call of their listeners to a common file. Messages of a key must come in
 * order, with one call at a time for each queue. A message may only come again when its queue has
 * moved to another member or the broker was killed, and not when its offset was saved.
 */
import { appendFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { expect, test, vi } from 'vitest'
import { ClientError, Producer } from '../../net/client/index.ts'
import { AgenaProcess } from '../helpers/agena-process.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { SMALL_FILES } from './kills/killed-broker.ts'
import { ReturningBroker } from './kills/returning-broker.ts'
import { savedOffsets } from './kills/saved-offsets.ts'
import { eventLine, OrderChecker, type OrderEvent, parseEvents } from './order/event-log.ts'

const KILLS = isLong ? 110 : 4
/** Messages that are acknowledged before each kill. */
const SENDS_PER_LIFE = 30
const WAIT_MS = 120_000
const MEMBER = fileURLToPath(new URL('./order/ordered-member.js', import.meta.url))
const TOPIC = 'Ledger'
const GROUP = 'bookkeepers'
const QUEUE_COUNT = 4
const KEY_COUNT = 12
const MEMBERS_MAX = 3
const MEMBERS_MIN = 2
const SETTINGS = [...SMALL_FILES, 'flushConsumerOffsetInterval=100']

vi.setConfig({ testTimeout: KILLS * WAIT_MS })

test('kill -9 of members and of the broker does not change the order of a key', async () => {
  const random = new SeededRandom()
  const why = `seed ${random.seed}`
  console.log(why)
  using folder = temporaryFolder('order-kills')
  using broker = await ReturningBroker.start(join(folder.path, 'data'), SETTINGS)
  await using run = await OrderRun.start(broker, random, folder.path)
  for (let kill = 0; kill < KILLS; kill += 1) {
    const sending = run.sendUntilKilled()
    await run.changeMembers(kill)
    const count = run.acknowledgedCount + SENDS_PER_LIFE
    await expect.poll(() => run.acknowledgedCount, { timeout: WAIT_MS }).toBeGreaterThan(count)
    await sleep(random.below(400))
    await run.killBroker(sending)
  }
  await run.join()
  await expect.poll(() => run.unread(), { timeout: WAIT_MS, interval: 200 }).toEqual([])
  const checker = run.check()
  expect(checker.problems.slice(0, 10), why).toEqual([])
  expect(await run.keyProblems(), why).toEqual([])
  console.log(`${run.acknowledgedCount} messages, ${checker.repeatCount} of them repeated`)
  expect(checker.repeatCount, why).toBeLessThan(run.acknowledgedCount)
})

interface Member {
  readonly name: string
  readonly process: AgenaProcess
}

class OrderRun implements AsyncDisposable {
  acknowledgedCount = 0
  readonly #broker: ReturningBroker
  readonly #random: SeededRandom
  readonly #folder: string
  readonly #log: string
  readonly #producer: Producer
  readonly #members: Member[] = []
  #memberCount = 0
  /** The next number of each key. */
  readonly #numbers = new Array<number>(KEY_COUNT).fill(0)

  static async start(
    broker: ReturningBroker,
    random: SeededRandom,
    folder: string,
  ): Promise<OrderRun> {
    const nameServers = [broker.nameServer]
    const topicQueueCount = QUEUE_COUNT
    const producer = await Producer.start({ nameServers, group: 'writers', topicQueueCount })
    const run = new OrderRun(broker, random, folder, producer)
    // Creates the topic with all its queues, since their number decides the queue of a key.
    await run.#sendNext(0)
    for (let count = 0; count < MEMBERS_MIN; count += 1) await run.join()
    return run
  }

  private constructor(
    broker: ReturningBroker,
    random: SeededRandom,
    folder: string,
    producer: Producer,
  ) {
    this.#broker = broker
    this.#random = random
    this.#folder = folder
    this.#log = join(folder, 'events.log')
    this.#producer = producer
  }

  sendUntilKilled(): Promise<void>[] {
    const { life } = this.#broker
    return this.#numbers.map(async (_, key) => {
      while (this.#broker.life === life) {
        await this.#sendNext(key)
        await sleep(20 + this.#random.below(60))
      }
    })
  }

  async join(): Promise<void> {
    const name = `member-${this.#memberCount}`
    this.#memberCount += 1
    const seed = this.#random.below(2 ** 31)
    const words = [this.#broker.nameServer, TOPIC, GROUP, this.#log, name, String(seed)]
    const member = { name, process: new AgenaProcess(words, { module: MEMBER, waitMs: WAIT_MS }) }
    this.#members.push(member)
    await member.process.printed(/^joined$/m)
  }

  /** In turn kills a member, stops one, adds one, and does nothing. */
  async changeMembers(turn: number): Promise<void> {
    const choice = turn % 4
    const index = this.#random.below(this.#members.length)
    if (choice === 0 || this.#members.length > MEMBERS_MAX) await this.#kill(index)
    else if (choice === 1) await this.#leave(index)
    await sleep(this.#random.below(200))
    if (this.#members.length < MEMBERS_MIN || choice === 2) await this.join()
  }

  /** Kills and restarts the broker. @param sending senders that end with the kill */
  async killBroker(sending: readonly Promise<void>[]): Promise<void> {
    await this.#broker.kill()
    this.#note({ kind: 'broker-kill' })
    for (const [queueId, offset] of savedOffsets(join(this.#folder, 'data'), TOPIC, GROUP)) {
      this.#note({ kind: 'saved', queueId, offset })
    }
    await Promise.all(sending)
    this.#note({ kind: 'broker-start' })
    await this.#broker.comeBack()
  }

  /** Queues that are not consumed to the end. */
  async unread(): Promise<string[]> {
    const checker = this.check()
    const unread: string[] = []
    for (let queueId = 0; queueId < QUEUE_COUNT; queueId += 1) {
      const end = await this.#broker.current.endOf(TOPIC, queueId)
      const consumed = checker.consumedOf(queueId)
      if (consumed < end) unread.push(`queue ${queueId}: ${consumed} of ${end}`)
    }
    return unread
  }

  check(): OrderChecker {
    const checker = new OrderChecker()
    for (const event of parseEvents(readFileSync(this.#log, 'utf8'))) checker.check(event)
    return checker
  }

  /** Checks that the messages of a key are in one queue, in the order in which they were sent. */
  async keyProblems(): Promise<string[]> {
    const problems: string[] = []
    const next = new Map<string, number>()
    const places = new Map<string, number>()
    for (let queueId = 0; queueId < QUEUE_COUNT; queueId += 1) {
      for (const { body, queueOffset } of await this.#broker.current.readAll(TOPIC, queueId)) {
        const [key = '', text = ''] = body.toString().split('.')
        const number = Number(text)
        const expected = next.get(key) ?? 0
        const where = `queue ${queueId}, ${queueOffset}`
        // A message is sent again after a lost response, and may be stored twice.
        if (number !== expected && number !== expected - 1) {
          problems.push(`${where}: ${key}.${number}, not ${expected}`)
        }
        if ((places.get(key) ?? queueId) !== queueId)
          problems.push(`${where}: ${key} is in another queue`)
        places.set(key, queueId)
        next.set(key, Math.max(expected, number + 1))
      }
    }
    return problems.slice(0, 10)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { process } of this.#members.splice(0)) await process[Symbol.asyncDispose]()
    await this.#producer.close()
  }

  async #kill(index: number): Promise<void> {
    const [member] = this.#members.splice(index, 1)
    if (member === undefined) return
    this.#note({ kind: 'kill', member: member.name })
    await member.process.stop('SIGKILL')
  }

  async #leave(index: number): Promise<void> {
    const [member] = this.#members.splice(index, 1)
    if (member === undefined) return
    const { exitCode, stderr } = await member.process.stop()
    if (exitCode !== 0) throw new Error(`${member.name} ended with ${exitCode}: ${stderr}`)
  }

  /** Sends the next message of a key, or the last one again if it was not acknowledged. */
  async #sendNext(key: number): Promise<void> {
    const body = `k${key}.${this.#numbers[key]}`
    try {
      await this.#producer.send({ topic: TOPIC, body }, { shardingKey: `k${key}` })
      this.#numbers[key] = (this.#numbers[key] ?? 0) + 1
      this.acknowledgedCount += 1
    } catch (error) {
      // A kill or a busy machine: the message may be stored or not.
      if (!(error instanceof ClientError)) throw error
    }
  }

  #note(event: OrderEvent): void {
    appendFileSync(this.#log, eventLine(event))
  }
}
