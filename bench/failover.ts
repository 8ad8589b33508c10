/**
 * Measures the time without acknowledgements after the master of a large group is killed, and
 * at the failback to it: `node dist/bench/failover.js --help`. It needs etcd, and disk space for
 * three logs.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { Command, InvalidArgumentError } from 'commander'
import { repeated } from '../net/cli/arguments.ts'
import { spreadOf } from '../net/cli/bench/statistics.ts'
import { ClientError, Producer } from '../net/client/index.ts'
import { BenchGroup } from './failover/bench-group.ts'
import { fillGroup, QUEUE_COUNT, type Sizes, timed, topicName } from './failover/fill-group.ts'

const SEND_INTERVAL_MS = 4
const PAUSE_MS_MAX = 300_000

interface Options extends Sizes {
  readonly producers: number
  readonly trials: number
  readonly watch: number
  readonly set: readonly string[]
  readonly data?: string
}

/** Sends one message at a time with each sharding key, and keeps the times of the responses. */
class Probe implements AsyncDisposable {
  readonly #producer: Producer
  readonly #senders: readonly Promise<void>[]
  #acknowledgedMs: number[] = []
  #lastSentMs = 0
  #isClosed = false

  constructor(producer: Producer, keys: readonly number[]) {
    this.#producer = producer
    this.#senders = keys.map((key) => this.#send(`${key}`))
  }

  /** Waits for the acknowledgement of a message that is sent from now on. */
  async whenAcknowledged(): Promise<void> {
    const startMs = performance.now()
    while (this.#lastSentMs < startMs) {
      if (performance.now() - startMs > PAUSE_MS_MAX) throw new Error('no send is acknowledged')
      await sleep(SEND_INTERVAL_MS)
    }
  }

  /** The longest time without an acknowledgement until `action` has ended. */
  async longestPauseMs(action: Promise<void>): Promise<number> {
    this.#acknowledgedMs = [performance.now()]
    await action
    const times = this.#acknowledgedMs
    return times.reduce((longest, ms, at) => Math.max(longest, ms - (times[at - 1] ?? ms)), 0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    await this.#producer.destroy(new Error('the benchmark is over'))
    await Promise.all(this.#senders)
  }

  async #send(shardingKey: string): Promise<void> {
    for (; !this.#isClosed; await sleep(SEND_INTERVAL_MS)) {
      const sentMs = performance.now()
      try {
        const message = { topic: topicName(0), body: 'probe' }
        await this.#producer.send(message, { shardingKey })
        this.#acknowledgedMs.push(performance.now())
        this.#lastSentMs = Math.max(this.#lastSentMs, sentMs)
      } catch (error) {
        // A failed send is part of the pause.
        if (!(error instanceof ClientError) && !this.#isClosed) throw error
      }
    }
  }
}

async function measure(options: Options): Promise<void> {
  // Transactions stay open, however long the run takes.
  const settings = ['transactionCheckMax=100000', ...options.set]
  await using group = await BenchGroup.start(settings, options.data)
  await using _transactions = await fillGroup(group, options)
  if (options.trials === 0) return
  const retrying = { group: 'probes', sendTimeoutMs: 10_000, retryCountMax: 1_000 }
  const probes: Probe[] = []
  await using _probes = {
    [Symbol.asyncDispose]: async () => {
      await Promise.all(probes.map((probe) => probe[Symbol.asyncDispose]()))
    },
  }
  const start = (): Promise<Producer> => Producer.start({ ...group.clientOptions, ...retrying })
  const producers = await Promise.all(Array.from({ length: options.producers }, start))
  for (const [index, producer] of producers.entries()) {
    probes.push(
      new Probe(producer, producers.length > 1 ? [index] : [...Array(QUEUE_COUNT).keys()]),
    )
  }
  const longestPauseMs = async (action: Promise<void>): Promise<number> =>
    Math.max(...(await Promise.all(probes.map((probe) => probe.longestPauseMs(action)))))
  const watch = async (): Promise<void> => {
    await Promise.all(probes.map((probe) => probe.whenAcknowledged()))
    await sleep(options.watch * 1_000)
    await Promise.all(probes.map((probe) => probe.whenAcknowledged()))
  }
  const pausesMs = { kill: [] as number[], failback: [] as number[] }
  const time = async (kind: keyof typeof pausesMs, action: () => Promise<void>): Promise<void> => {
    const calmMs = await longestPauseMs(watch())
    const { epoch } = await group.term()
    const pauseMs = Math.round(await longestPauseMs(action().then(watch)))
    const elections = (await group.term()).epoch - epoch
    console.log(`${kind}: ${pauseMs} ms (${Math.round(calmMs)} ms before), elections: ${elections}`)
    pausesMs[kind].push(pauseMs)
  }
  for (let trial = 1; trial <= options.trials; trial += 1) {
    const master = await group.whenSteady()
    await time('kill', () => group.kill(master.name))
    await timed('restart until steady', async () => {
      await group.startMember(master.name)
      await group.whenSteady()
    })
    await time('failback', () => group.handOverTo(master))
  }
  for (const [kind, pauses] of Object.entries(pausesMs)) {
    const { median, max } = spreadOf(pauses)!
    console.log(`pause at a ${kind}: median ${median} ms, longest ${max} ms`)
  }
}

function atLeast(least: number): (text: string) => number {
  return (text) => {
    if (Number(text) >= least) return Number(text)
    throw new InvalidArgumentError(`It must be a number of at least ${least}.`)
  }
}

const command = new Command('failover')
  .description('Measures the longest time without an acknowledgement after a kill of the master.')
  .option('--log-gib <n>', 'size of the commit log', atLeast(0), 10)
  .option('--scheduled <n>', 'scheduled messages that wait', atLeast(0), 1_000_000)
  .option('--transactions <n>', 'open transactions', atLeast(0), 100_000)
  .option('--topics <n>', `topics of ${QUEUE_COUNT} queues`, atLeast(1), 5_000)
  .option('--producers <n>', 'clients; the one with the longest pause counts', atLeast(1), 1)
  .option('--trials <n>', 'kills, each with a restart and a failback', atLeast(0), 10)
  .option('--watch <seconds>', 'time to watch before and after an election', atLeast(0), 5)
  .option('--data <folder>', 'keeps the data there; a later run only extends its log')
  .option(
    '--set <key=value>',
    'a setting of the brokers, which use ASYNC_FLUSH',
    repeated(String),
    [],
  )
await measure(command.parse().opts<Options>())
