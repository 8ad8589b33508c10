/** Reads the unfinished dead letters of brokers, and finishes them. */
import {
  type DeadLetterQueue,
  DeadLetterQueues,
  FinishDeadLettersBody,
  FinishDeadLettersRequestHeader,
  FinishedDeadLetters,
  GetDeadLettersRequestHeader,
  historyOf,
} from '../../protocol/dead-letters.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { type OffsetRange, within } from '../../protocol/offset-ranges.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { DEAD_LETTER_PREFIX } from '../../protocol/system-topics.ts'
import { inParallel } from '../instance/in-parallel.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { requestFields } from '../instance/request-content.ts'
import type { BrokerAddress } from '../instance/route-cache.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { isUnknownRequest } from './admin-calls.ts'
import type { AdminClient } from './admin-client.ts'

const PAGE_COUNT = 32

/** A queue of dead letters at one moment. */
export interface LetterQueue extends DeadLetterQueue {
  readonly group: string
  readonly brokerName: string
  readonly broker: BrokerAddress
  /** False for RocketMQ and earlier releases, all of whose letters count as unfinished. */
  readonly canFinish: boolean
}

export interface BrokerLetters {
  readonly queues: readonly LetterQueue[]
  /** False if the broker knows neither the group nor its letters. */
  readonly isKnown: boolean
}

export interface Letter {
  readonly queue: LetterQueue
  readonly message: ReceivedMessage
}

/** @param group @default all groups. @throws {ClientError} as any request */
export async function letterQueuesAt(
  admin: AdminClient,
  broker: BrokerAddress,
  group?: string,
): Promise<BrokerLetters> {
  const topic = group === undefined ? undefined : DEAD_LETTER_PREFIX + group
  const extFields = requestFields(GetDeadLettersRequestHeader, { topic })
  try {
    const { body } = await admin.ask(broker, RequestCode.GET_DEAD_LETTERS, { extFields })
    const { isKnown, queues } = readAnswer(broker.address, () => decodeBody(DeadLetterQueues, body))
    return { isKnown, queues: queues.map((queue) => placed(queue, broker, true)) }
  } catch (error) {
    if (!isUnknownRequest(error)) throw error
    if (topic !== undefined)
      return { isKnown: true, queues: await plainQueues(admin, broker, topic) }
    const topics = (await admin.topics.names()).filter((one) => one.startsWith(DEAD_LETTER_PREFIX))
    const answers = await inParallel(topics, (one) => letterQueuesAt(admin, broker, groupOf(one)))
    return { isKnown: true, queues: answers.flatMap(({ queues }) => queues) }
  }
}

/**
 * The letters that were unfinished at the moment of `first`, each once, even if retention moves
 * them meanwhile. Later letters are left out, such as resent ones that have failed again.
 * @throws {ClientError} as any request, and `CLIENT_REQUEST_REFUSED` for a letter that is not
 *   readable yet
 */
export async function* lettersOf(admin: AdminClient, first: LetterQueue): AsyncGenerator<Letter> {
  const seen = new Set<number>()
  let queue: LetterQueue | undefined = first
  for (let from = 0; queue !== undefined;) {
    for (const range of within(queue.unfinished, { from, to: queue.maxOffset })) {
      for await (const message of messagesAt(admin, queue, range)) {
        const { firstOffset } = historyOf(message)
        if (firstOffset >= first.maxOffset || seen.has(firstOffset)) continue
        seen.add(firstOffset)
        yield { queue, message }
      }
    }
    if (!first.canFinish) return
    from = queue.maxOffset
    const { queues } = await letterQueuesAt(admin, first.broker, first.group)
    queue = queues.find((one) => one.queueId === first.queueId && one.copiedOffset > from)
  }
}

/** The messages of a range that still exist. @throws as {@link lettersOf} */
export async function* messagesAt(
  admin: AdminClient,
  { brokerName, queueId, topic }: LetterQueue,
  { from, to }: OffsetRange,
): AsyncGenerator<ReceivedMessage> {
  for (let offset = from; offset < to;) {
    const count = Math.min(PAGE_COUNT, to - offset)
    const page = await admin.messages.read({ topic, brokerName, queueId }, offset, count)
    if (page.nextOffset <= offset) {
      const message = `${brokerName} cannot deliver offset ${offset} of ${topic} yet: try again`
      throw new ClientError('CLIENT_REQUEST_REFUSED', message)
    }
    yield* page.messages.filter(({ queueOffset }) => queueOffset < to)
    offset = page.nextOffset
  }
}

/**
 * Resolves when the letters are finished durably.
 * @returns the number of those that were unfinished
 * @throws {ClientError} as any request
 */
export async function finishLetters(
  admin: AdminClient,
  { broker, canFinish, maxOffset: seenOffset, queueId, topic }: LetterQueue,
  offsets: readonly OffsetRange[],
): Promise<number> {
  if (!canFinish) {
    const kind = "RocketMQ's broker or an older one"
    const message = `${broker.brokerName} is ${kind}, and keeps dead letters until they expire`
    const responseCode = ResponseCode.REQUEST_CODE_NOT_SUPPORTED
    throw new ClientError('CLIENT_REQUEST_REFUSED', message, { responseCode })
  }
  const { body } = await admin.ask(broker, RequestCode.FINISH_DEAD_LETTERS, {
    extFields: requestFields(FinishDeadLettersRequestHeader, { topic, queueId, seenOffset }),
    body: encodeBody(FinishDeadLettersBody, { offsets: [...offsets] }),
  })
  return readAnswer(broker.address, () => decodeBody(FinishedDeadLetters, body)).count
}

/**
 * Call it before a resend: a letter that then cannot be finished would be delivered again by the
 * next one.
 * @returns false if the broker finishes no letters, or not for this user
 * @throws {ClientError} as any request
 */
export async function mayFinish(admin: AdminClient, queue: LetterQueue): Promise<boolean> {
  try {
    await finishLetters(admin, queue, [])
    return true
  } catch (error) {
    if (isUnknownRequest(error)) return false
    throw error
  }
}

export function rangeOf({ queueOffset }: Pick<ReceivedMessage, 'queueOffset'>): OffsetRange {
  return { from: queueOffset, to: queueOffset + 1 }
}

function placed(queue: DeadLetterQueue, broker: BrokerAddress, canFinish: boolean): LetterQueue {
  return { ...queue, group: groupOf(queue.topic), broker, brokerName: broker.brokerName, canFinish }
}

function groupOf(topic: string): string {
  return topic.slice(DEAD_LETTER_PREFIX.length)
}

async function plainQueues(
  admin: AdminClient,
  broker: BrokerAddress,
  topic: string,
): Promise<LetterQueue[]> {
  try {
    const { queues } = await admin.topics.status(topic)
    return queues
      .filter(({ brokerName }) => brokerName === broker.brokerName)
      .map(({ maxOffset, minOffset, queueId }) => {
        const unfinished = minOffset < maxOffset ? [{ from: minOffset, to: maxOffset }] : []
        return placed({ topic, queueId, maxOffset, unfinished, copiedOffset: 0 }, broker, false)
      })
  } catch (error) {
    // A group without dead letters has no topic for them.
    if (error instanceof ClientError && error.code === 'CLIENT_TOPIC_NOT_FOUND') return []
    throw error
  }
}
