/** The work of `agena dlq`: reads, resends and purges the unfinished dead letters of groups. */

import { counted } from '../../engine/base/printable.ts'
import { MIB } from '../../engine/base/units.ts'
import { PropertyName } from '../../engine/format/message-const.ts'
import {
  finishLetters,
  type Letter,
  type LetterQueue,
  letterQueuesAt,
  lettersOf,
  mayFinish,
  rangeOf,
} from '../client/admin/dead-letters.ts'
import { AdminClient, ClientError, type ReceivedMessage } from '../client/admin/index.ts'
import { inParallel } from '../client/instance/in-parallel.ts'
import { DeadLetterSender, originOf } from '../client/producer/dead-letter.ts'
import { SendWaves } from '../client/producer/send-waves.ts'
import { historyOf } from '../protocol/dead-letters.ts'
import { addRange, type OffsetRange } from '../protocol/offset-ranges.ts'
import { DEAD_LETTER_PREFIX } from '../protocol/system-topics.ts'
import { clusterOptions } from './cluster-options.ts'
import { isIncomplete, mastersIn, reportIncomplete } from './missing-masters.ts'
import { exitWithOutput } from './output-errors.ts'
import { printLine, printMessage, printRow } from './print-message.ts'
import { sayWhich } from './skip-message.ts'
import { printNote } from './terminal.ts'

/** Letters that are resent together. After a kill, the next command resends these again. */
const PORTION_COUNT = 256
const PORTION_BYTES = 8 * MIB

/** A letter has to match all of these. */
export interface Selection {
  readonly namesrv: string
  readonly id?: readonly string[]
  readonly key?: readonly string[]
  /** Bounds of the time at which it became a dead letter, in ms since 1970. */
  readonly since?: number
  readonly until?: number
}

/** Options of `agena dlq list` and `read`. */
export interface DeadLetterArguments extends Selection {
  readonly count?: number
  readonly json?: boolean
}

/** Options of `agena dlq purge`. */
export interface PurgeArguments extends Selection {
  readonly all?: boolean
}

/** Options of `agena dlq resend`. */
export interface ResendArguments extends PurgeArguments {
  readonly toTopic?: boolean
}

/** Prints a line about each dead letter. @param group @default all groups, which the lines name */
export async function listDeadLetters(
  group: string | undefined,
  options: DeadLetterArguments,
): Promise<void> {
  await printEach(group, options, async ({ message, queue }) => {
    const { messageId, properties, reconsumeTimes, keys } = message
    const storeTime = new Date(historyOf(message).firstMs).toISOString()
    const facts = { storeTime, messageId, reconsumeTimes, ...originOf(message), keys }
    const liteTopic = properties.get(PropertyName.LITE_TOPIC)
    if (options.json === true) {
      return printLine(JSON.stringify({ ...facts, liteTopic, group: queue.group }))
    }
    return printRow([
      ...(group === undefined ? [queue.group] : []),
      ...Object.values({ ...facts, keys: keys.join(',') }),
      ...(liteTopic === undefined ? [] : [`lite-topic=${liteTopic}`]),
    ])
  })
}

/** Prints the dead letters. */
export async function readDeadLetters(group: string, options: DeadLetterArguments): Promise<void> {
  await printEach(group, options, ({ message }) =>
    printMessage(message, options.json === true, originOf(message)),
  )
}

async function printEach(
  group: string | undefined,
  options: DeadLetterArguments,
  print: (letter: Letter) => Promise<unknown>,
): Promise<void> {
  exitWithOutput()
  await using admin = new AdminClient(clusterOptions(options.namesrv))
  let count = 0
  for await (const letter of selected(admin, await queuesOf(admin, group), options)) {
    await print(letter)
    count += 1
    if (count === options.count) return
  }
  if (count > 0 || isIncomplete()) return
  const which = isNarrowed(options) ? 'such dead letters' : 'dead letters'
  printNote(group === undefined ? `no group has ${which}` : `${group} has no ${which}`)
}

/** Sends dead letters again and finishes them. Prints the topic and the new id of each. */
export async function resendDeadLetters(group: string, options: ResendArguments): Promise<void> {
  checkSelection(options)
  await using admin = new AdminClient(clusterOptions(options.namesrv))
  await using sender = new DeadLetterSender(clusterOptions(options.namesrv))
  const queues = (await queuesOf(admin, group)).filter(({ unfinished }) => unfinished.length > 0)
  const keeping = new Set<string>()
  for (const queue of queues) if (!(await mayFinish(admin, queue))) keeping.add(queue.brokerName)
  for (const name of keeping) {
    const needs = `finishing them needs a newer broker, or Sub on Group:${group}`
    printNote(`warning: ${name} keeps dead letters after a resend: ${needs}`)
  }
  const finisher = new Finisher(admin)
  const wanted = new WantedIds(options)
  const waves = new SendWaves()
  let sentCount = 0
  const resend = async (letter: Letter): Promise<void> => {
    const { message } = letter
    // Earlier releases left a letter for each resend. The id is delivered once.
    const isRepeat = options.id !== undefined && !wanted.take(message)
    const sent = isRepeat
      ? undefined
      : await sender.send(message, group, options.toTopic === true, waves)
    if (!keeping.has(letter.queue.brokerName)) finisher.add(letter)
    if (sent === undefined) return
    sentCount += 1
    await printRow([message.messageId, sent.queue.topic, sent.offsetMessageId])
  }
  try {
    for await (const letters of inPortions(selected(admin, queues, options))) {
      for (const result of await Promise.allSettled(letters.map(resend))) {
        if (result.status === 'rejected') throw result.reason
      }
    }
  } finally {
    await finisher.end()
  }
  summarize(`sent ${counted(sentCount, 'dead letter')} of ${group} again`)
  wanted.assertAllTaken(group)
}

/** Finishes dead letters without a delivery. */
export async function purgeDeadLetters(group: string, options: PurgeArguments): Promise<void> {
  checkSelection(options)
  await using admin = new AdminClient(clusterOptions(options.namesrv))
  const queues = (await queuesOf(admin, group)).filter(({ unfinished }) => unfinished.length > 0)
  const finisher = new Finisher(admin)
  const wanted = new WantedIds(options)
  let count = 0
  if (options.all === true) {
    for (const queue of queues) count += await finishLetters(admin, queue, queue.unfinished)
  } else {
    try {
      for await (const letter of selected(admin, queues, options)) {
        wanted.take(letter.message)
        finisher.add(letter)
      }
    } finally {
      count = await finisher.end()
    }
  }
  summarize(`purged ${counted(count, 'dead letter')} of ${group}`)
  wanted.assertAllTaken(group)
}

function summarize(text: string): void {
  printNote(`${text}${isIncomplete() ? ', but other brokers may have more' : ''}`)
}

function isNarrowed({ id, key, since, until }: Selection): boolean {
  return (id ?? key ?? since ?? until) !== undefined
}

function checkSelection(options: PurgeArguments): void {
  if (isNarrowed(options) !== (options.all === true)) return
  throw sayWhich('--id or --all, or a selection by --key, --since and --until')
}

/** Asks the masters themselves, since a route may lack a new topic. Reports those that fail. */
async function queuesOf(admin: AdminClient, group: string | undefined): Promise<LetterQueue[]> {
  const topic = group === undefined ? undefined : DEAD_LETTER_PREFIX + group
  const answers = await inParallel(await mastersIn(admin, { topic }), (broker) =>
    letterQueuesAt(admin, broker, group).catch((error: unknown) => {
      if (!(error instanceof ClientError)) throw error
      reportIncomplete(error)
      return { isKnown: false, queues: [] }
    }),
  )
  if (!isIncomplete() && !answers.some(({ isKnown }) => isKnown)) {
    if (answers.length === 0)
      throw new ClientError('CLIENT_BROKER_NOT_FOUND', 'no master is running')
    throw new ClientError('CLIENT_OPTION_INVALID', `no broker has a group named ${group}`)
  }
  const queues = answers.flatMap((answer) => answer.queues)
  return queues.sort((left, right) => left.group.localeCompare(right.group))
}

async function* selected(
  admin: AdminClient,
  queues: readonly LetterQueue[],
  { id, key, since = 0, until = Number.POSITIVE_INFINITY }: Selection,
): AsyncGenerator<Letter> {
  const [ids, keys] = [id && new Set(id), key && new Set(key)]
  for (const queue of queues) {
    if (queue.unfinished.length === 0) continue
    for await (const letter of lettersOf(admin, queue)) {
      const { message } = letter
      const { firstMs } = historyOf(message)
      if (firstMs < since || firstMs > until) continue
      if (ids !== undefined && !idsOf(message).some((one) => ids.has(one))) continue
      if (keys === undefined || message.keys.some((one) => keys.has(one))) yield letter
    }
  }
}

async function* inPortions(letters: AsyncIterable<Letter>): AsyncGenerator<Letter[]> {
  let portion: Letter[] = []
  let bytes = 0
  for await (const letter of letters) {
    bytes += letter.message.body.length
    if (portion.push(letter) < PORTION_COUNT && bytes < PORTION_BYTES) continue
    yield portion
    portion = []
    bytes = 0
  }
  yield portion
}

function idsOf(message: ReceivedMessage): string[] {
  return [message.messageId, message.offsetMessageId, originOf(message).originMessageId]
}

/** The ids of `--id` that no letter has had so far. */
class WantedIds {
  readonly #ids: Set<string>

  constructor({ id }: Selection) {
    this.#ids = new Set(id)
  }

  /** @returns whether the letter is the first with one of them */
  take(message: ReceivedMessage): boolean {
    return idsOf(message).filter((id) => this.#ids.delete(id)).length > 0
  }

  assertAllTaken(group: string): void {
    if (this.#ids.size === 0 || isIncomplete()) return
    const message = `${group} has no dead letter of some of the ids that were given`
    throw new ClientError('CLIENT_OPTION_INVALID', `${message}: ${[...this.#ids].join(', ')}`)
  }
}

/** Finishes letters while the command goes on. Each request has those since the last one. */
class Finisher {
  readonly #admin: AdminClient
  readonly #waiting = new Map<LetterQueue, OffsetRange[]>()
  #running: Promise<void> | undefined
  #failure: { readonly error: unknown } | undefined
  #count = 0

  constructor(admin: AdminClient) {
    this.#admin = admin
  }

  /** @throws as {@link end}, for an earlier letter */
  add({ message, queue }: Letter): void {
    addRange(this.#waiting.getOrInsert(queue, []), rangeOf(message))
    if (this.#failure !== undefined) throw this.#failure.error
    this.#running ??= this.#run()
  }

  /** @returns the number of letters that it has finished. @throws {ClientError} as any request */
  async end(): Promise<number> {
    await this.#running
    if (this.#failure !== undefined) throw this.#failure.error
    return this.#count
  }

  async #run(): Promise<void> {
    try {
      for (const [queue, offsets] of this.#waiting) {
        this.#waiting.delete(queue)
        const count = await finishLetters(this.#admin, queue, offsets)
        this.#count += count
      }
    } catch (error) {
      this.#failure = { error }
    }
    this.#running = undefined
  }
}
