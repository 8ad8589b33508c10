/** The work of `agena produce`: sends messages from its input, several at the same time. */

import { fstatSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import process from 'node:process'
import { buffer } from 'node:stream/consumers'
import { failureAt } from '../../engine/base/errors.ts'
import { counted } from '../../engine/base/printable.ts'
import { MIB } from '../../engine/base/units.ts'
import { type Message, Producer, type SendOptions, type SendResult } from '../client/index.ts'
import { linked, SendWaves } from '../client/producer/send-waves.ts'
import type { SendLink } from '../protocol/linked-send.ts'
import { clusterOptions } from './cluster-options.ts'
import { EXIT_INTERRUPTED } from './exit-codes.ts'
import { inputLines } from './input-lines.ts'
import { progressBar, showProgress } from './progress.ts'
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
  readonly inputFormat: 'lines' | 'json'
  readonly inFlight: number
  readonly json?: boolean
}

/** A message of the input. */
export interface Outgoing {
  readonly place: Place
  readonly message: Message
  readonly options: SendOptions
  /** Names the messages that are stored in the order of the input, and without a gap. */
  readonly order: string | undefined
}

interface Body {
  readonly place: Place
  readonly body: Buffer | string
}

const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const
const PERCENT = 100
/** A stored message has passed the limit of its producer, so only the broker's applies. */
const RESENT_BYTES_MAX = 256 * MIB
/** The start of a line of `consume --json` and `store export`. */
const PRINTED_START = /^\{"topic":"[^"]+","queueId":\d+,"queueOffset":\d+,"physicalOffset":/
const PRINTED_START_BYTES_MAX = 512

/**
 * Sends until the input ends or is invalid, a send fails or a signal arrives. Then prints what was
 * sent.
 * @throws {AgenaError} as `Producer.send`, with the line or file of the first message that failed
 */
export async function produceMessages(options: ProduceArguments): Promise<void> {
  const tally = new SendTally()
  const { inputError, isInterrupted } = await sendAll(options, tally)
  const sent = `sent ${counted(tally.sentCount, 'message')} to ${options.topic}`
  const failure = tally.firstFailure
  if (failure !== undefined) {
    printNote(`${sent}${tally.progress()}`)
    throw failureAt(failure.place.name, failure.error)
  }
  if (inputError !== undefined) {
    printNote(`${sent}${tally.progress()}`)
    throw inputError
  }
  printNote(isInterrupted ? `interrupted: ${sent}${tally.progress()}` : sent)
  // An unfinished read of the input would keep the process alive.
  if (isInterrupted) process.exit(EXIT_INTERRUPTED)
}

/** Why the input was not read to its end, apart from a failed send. */
interface Ending {
  readonly isInterrupted: boolean
  readonly inputError: Error | undefined
}

async function sendAll(options: ProduceArguments, tally: SendTally): Promise<Ending> {
  const { group, topic } = options
  const isResent = options.inputFormat === 'json'
  const messageBytesMax = isResent ? RESENT_BYTES_MAX : undefined
  await using producer = await Producer.start({
    ...clusterOptions(options.namesrv),
    group,
    messageBytesMax,
  })
  const progress = (): string => {
    const sent = `sent ${counted(tally.sentCount, 'message')} to ${topic}`
    const share = inputShare(options)
    if (share === undefined) return sent
    return isResent
      ? `${progressBar(share)}, ${sent}`
      : `${sent}, ${Math.floor(share * PERCENT)} % of the input`
  }
  // With --json, a terminal shows a receipt for each message already.
  const isShown = options.json !== true || !process.stdout.isTTY
  const isShared = isResent && inputShare(options) === undefined
  const endProgress = isShown ? showProgress(process.stderr, progress, isShared) : undefined
  try {
    const messages = isResent ? resent(options, producer) : outgoing(options)
    return await new Sending(producer, options, tally).run(messages)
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

  /** A second signal ends the process. */
  async run(messages: AsyncGenerator<Outgoing, void, undefined>): Promise<Ending> {
    let inputError: Error | undefined
    for (const signal of STOP_SIGNALS) process.once(signal, () => this.#interrupt())
    while (!this.#isInterrupted && this.#tally.firstFailure === undefined) {
      const next = await this.#next(messages).catch((error: Error) => {
        inputError = error
        return undefined
      })
      if (next === undefined) break
      const sent = this.#send(next)
      this.#running.add(sent)
      void sent.then(() => this.#running.delete(sent))
      if (this.#running.size >= this.#options.inFlight) await Promise.race(this.#running)
    }
    await Promise.all(this.#running)
    return { isInterrupted: this.#isInterrupted, inputError }
  }

  #interrupt(): void {
    this.#isInterrupted = true
    this.#wake()
  }

  /** Undefined at the end of the input, or after a signal or a failure during the wait for more. */
  #next(messages: AsyncGenerator<Outgoing, void, undefined>): Promise<Outgoing | undefined> {
    return new Promise((resolve, reject) => {
      this.#wake = () => resolve(undefined)
      messages.next().then(({ value }) => resolve(value ?? undefined), reject)
    })
  }

  async #send({ message, options, order, place }: Outgoing): Promise<void> {
    const send = (link?: SendLink): Promise<SendResult> =>
      this.#producer.send(message, linked(options, link))
    try {
      const result = await (order === undefined ? send() : this.#waves.send(order, send))
      this.#tally.succeed(place)
      if (this.#options.json === true) printText(`${receiptLine(result)}\n`)
    } catch (error) {
      this.#tally.fail(place, error)
      this.#wake()
    }
  }
}

async function* resent(
  { property, topic }: ProduceArguments,
  producer: Producer,
): AsyncGenerator<Outgoing, void, undefined> {
  const { resentMessages } = await import('./transfer/resent-messages.ts')
  const fetchQueues = () => producer.fetchQueues(topic)
  yield* resentMessages(process.stdin, {
    topic,
    properties: Object.fromEntries(property),
    fetchQueues,
  })
}

async function* outgoing(options: ProduceArguments): AsyncGenerator<Outgoing, void, undefined> {
  const { liteTopic, shardingKey } = options
  const order = shardingKey ?? liteTopic
  for await (const { place, body } of bodies(options)) {
    yield { place, message: messageOf(options, body), options: { shardingKey }, order }
  }
}

function bodies(options: ProduceArguments): AsyncGenerator<Body, void, undefined> {
  if (options.file !== undefined) return wholeFiles(options.file)
  return options.count === undefined ? lines() : numbered(options.count)
}

async function* lines(): AsyncGenerator<Body, void, undefined> {
  if (process.stdin.isTTY) process.stderr.write('Each line is a message; Ctrl+D ends.\n')
  for await (const { number, bytes } of inputLines(process.stdin)) {
    if (number === 1 && PRINTED_START.test(bytes.toString('utf8', 0, PRINTED_START_BYTES_MAX))) {
      printNote(
        'warning: each line is sent as a body; --input-format json sends its message instead',
      )
    }
    if (bytes.length > 0) yield { place: { number, name: `line ${number}` }, body: bytes }
  }
}

async function* numbered(count: number): AsyncGenerator<Body, void, undefined> {
  for (let number = 1; number <= count; number++) {
    yield { place: { number, name: `message ${number}` }, body: `message ${number}` }
  }
}

async function* wholeFiles(paths: readonly string[]): AsyncGenerator<Body, void, undefined> {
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

/** The share of a file on standard input that was read; undefined for a pipe. */
function inputShare({ count, file }: ProduceArguments): number | undefined {
  if (count !== undefined || file !== undefined) return undefined
  const input = fstatSync(0)
  return input.isFile() && input.size > 0
    ? Math.min(1, process.stdin.bytesRead / input.size)
    : undefined
}
