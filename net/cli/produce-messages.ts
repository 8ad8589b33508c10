/** The work of `agena produce`: sends messages from its input, several at the same time. */

import { fstatSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import process from 'node:process'
import { buffer } from 'node:stream/consumers'
import { failureAt } from '../../engine/base/errors.ts'
import { counted } from '../../engine/base/printable.ts'
import { type Message, Producer, type SendResult } from '../client/index.ts'
import { linked, SendWaves } from '../client/producer/send-waves.ts'
import type { SendLink } from '../protocol/linked-send.ts'
import { clusterOptions } from './cluster-options.ts'
import { EXIT_INTERRUPTED } from './exit-codes.ts'
import { inputLines } from './input-lines.ts'
import { showProgress } from './progress.ts'
import { type Place, SendTally } from './send-tally.ts'
import { printNote, printText } from './terminal.ts'

/** Options of `agena produce`. */
export interface ProduceArguments {
  readonly namesrv: string
  readonly topic: string
  readonly group: string
  readonly tags?: string
  readonly keys?: string
  readonly key: readonly string[]
  readonly priority?: number
  readonly property: readonly (readonly [name: string, value: string])[]
  /** Delivery time, in milliseconds since 1970. */
  readonly at?: number
  /** In milliseconds. */
  readonly delay?: number
  readonly delayLevel?: number
  readonly shardingKey?: string
  readonly liteTopic?: string
  readonly count?: number
  readonly file?: readonly string[]
  readonly inFlight: number
  readonly json?: boolean
}

interface Outgoing {
  readonly place: Place
  readonly body: Buffer | string
}

const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const
const PERCENT = 100

/**
 * Sends until the input ends, a send fails or a signal arrives. Then prints what was sent.
 * @throws {AgenaError} as `Producer.send`, with the line or file of the first message that failed
 */
export async function produceMessages(options: ProduceArguments): Promise<void> {
  const tally = new SendTally()
  const isInterrupted = await sendAll(options, tally)
  const sent = `sent ${counted(tally.sentCount, 'message')} to ${options.topic}`
  const failure = tally.firstFailure
  if (failure !== undefined) {
    printNote(`${sent}${tally.progress()}`)
    throw failureAt(failure.place.name, failure.error)
  }
  printNote(isInterrupted ? `interrupted: ${sent}${tally.progress()}` : sent)
  // An unfinished read of the input would keep the process alive.
  if (isInterrupted) process.exit(EXIT_INTERRUPTED)
}

/** @returns whether a signal ended it */
async function sendAll(options: ProduceArguments, tally: SendTally): Promise<boolean> {
  const cluster = clusterOptions(options.namesrv)
  await using producer = await Producer.start({ ...cluster, group: options.group })
  const progress = (): string =>
    `sent ${counted(tally.sentCount, 'message')} to ${options.topic}${inputShare(options)}`
  // With --json, a terminal shows a receipt for each message already.
  const isShown = options.json !== true || !process.stdout.isTTY
  const endProgress = isShown ? showProgress(process.stderr, progress) : undefined
  try {
    return await new Sending(producer, options, tally).run(outgoing(options))
  } finally {
    endProgress?.()
  }
}

/** Sends several messages at the same time. */
class Sending {
  readonly #producer: Producer
  readonly #options: ProduceArguments
  readonly #tally: SendTally
  readonly #running = new Set<Promise<void>>()
  readonly #waves = new SendWaves()
  #isInterrupted = false
  /** Ends the wait for more input. */
  #wake: () => void = () => undefined

  constructor(producer: Producer, options: ProduceArguments, tally: SendTally) {
    this.#producer = producer
    this.#options = options
    this.#tally = tally
  }

  /** @returns whether a signal ended it. A second signal ends the process. */
  async run(bodies: AsyncGenerator<Outgoing, void, undefined>): Promise<boolean> {
    for (const signal of STOP_SIGNALS) process.once(signal, () => this.#interrupt())
    while (!this.#isInterrupted && this.#tally.firstFailure === undefined) {
      const next = await this.#next(bodies)
      if (next === undefined) break
      const sent = this.#send(next)
      this.#running.add(sent)
      void sent.then(() => this.#running.delete(sent))
      if (this.#running.size >= this.#options.inFlight) await Promise.race(this.#running)
    }
    await Promise.all(this.#running)
    return this.#isInterrupted
  }

  #interrupt(): void {
    this.#isInterrupted = true
    this.#wake()
  }

  /** Undefined at the end of the input, or when a signal arrives during the wait for more. */
  #next(bodies: AsyncGenerator<Outgoing, void, undefined>): Promise<Outgoing | undefined> {
    return new Promise((resolve, reject) => {
      this.#wake = () => resolve(undefined)
      bodies.next().then(({ value }) => resolve(value ?? undefined), reject)
    })
  }

  async #send({ place, body }: Outgoing): Promise<void> {
    const { json, liteTopic, shardingKey } = this.#options
    const order = shardingKey ?? liteTopic
    const send = (link?: SendLink): Promise<SendResult> =>
      this.#producer.send(messageOf(this.#options, body), linked({ shardingKey }, link))
    try {
      const result = await (order === undefined ? send() : this.#waves.send(order, send))
      this.#tally.succeed(place)
      if (json === true) printText(`${receiptLine(result)}\n`)
    } catch (error) {
      this.#tally.fail(place, error)
    }
  }
}

function outgoing(options: ProduceArguments): AsyncGenerator<Outgoing, void, undefined> {
  if (options.file !== undefined) return wholeFiles(options.file)
  return options.count === undefined ? lines() : numbered(options.count)
}

async function* lines(): AsyncGenerator<Outgoing, void, undefined> {
  if (process.stdin.isTTY) process.stderr.write('Each line is a message; Ctrl+D ends.\n')
  for await (const { number, bytes } of inputLines(process.stdin)) {
    if (bytes.length > 0) yield { place: { number, name: `line ${number}` }, body: bytes }
  }
}

async function* numbered(count: number): AsyncGenerator<Outgoing, void, undefined> {
  for (let number = 1; number <= count; number++) {
    yield { place: { number, name: `message ${number}` }, body: `message ${number}` }
  }
}

async function* wholeFiles(paths: readonly string[]): AsyncGenerator<Outgoing, void, undefined> {
  for (const [at, path] of paths.entries()) {
    const body = path === '-' ? await buffer(process.stdin) : await readFile(path)
    yield { place: { number: at + 1, name: `file ${path}` }, body }
  }
}

function messageOf(options: ProduceArguments, body: Buffer | string): Message {
  const { topic, liteTopic, tags, keys, key, priority, property, at, delay, delayLevel } = options
  return {
    topic,
    liteTopic,
    body,
    tags,
    keys: [...(keys?.split(',') ?? []), ...key],
    priority,
    properties: Object.fromEntries(property),
    delayLevel,
    delayMs: delay,
    deliverAt: at,
  }
}

function receiptLine({ queue, ...result }: SendResult): string {
  const { brokerName, queueId } = queue
  return JSON.stringify({ ...result, brokerName, queueId })
}

/** The share of a file on standard input that was read; nothing for a pipe. */
function inputShare({ count, file }: ProduceArguments): string {
  if (count !== undefined || file !== undefined) return ''
  const { size } = fstatSync(0)
  const share = Math.floor((process.stdin.bytesRead * PERCENT) / size)
  return size === 0 ? '' : `, ${share} % of the input`
}
