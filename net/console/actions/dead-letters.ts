/** Lists the unfinished dead letters, and sends them again with the outcome of each. */
import {
  finishLetters,
  type Letter,
  type LetterQueue,
  letterQueuesAt,
  mayFinish,
  messagesAt,
  rangeOf,
} from '../../client/admin/dead-letters.ts'
import type { AdminClient, ReceivedMessage } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import { SendWaves } from '../../client/producer/send-waves.ts'
import { historyOf } from '../../protocol/dead-letters.ts'
import { hasOffset, type OffsetRange, sizeOf, within } from '../../protocol/offset-ranges.ts'
import { DEAD_LETTER_PREFIX } from '../../protocol/system-topics.ts'
import type { DeadLetterGroup, ResendOutcome } from '../action-answers.ts'
import type { Actions, Questions } from '../api.ts'
import type { Input } from '../input.ts'
import type { MessagePage } from '../message-answers.ts'
import { messageRow } from '../messages/message-rows.ts'
import { endsIn, keyOf, type Piece, pageOf } from '../messages/newest-first.ts'
import { messageAt } from '../questions/messages.ts'
import { failureText, invalid } from '../refusals.ts'
import { t } from '../text/translate.ts'
import type { Workspace } from '../workspace.ts'

/** An action with more would take longer than a browser waits. */
const RESEND_MAX = 1_000
/** Letters that a page reads from each queue. */
const PIECE_COUNT = 50

export const deadLetterQuestions: Questions = {
  '/api/dead-letters': ({ admin }) => deadLetterGroups(admin),
  '/api/dead-letters/*': ({ admin }, { query, rest }) =>
    deadLetters(admin, rest, query.get('after') ?? undefined),
}

export const deadLetterActions: Actions = {
  resend: (workspace, input) => resend(workspace, input),
}

/** Those with unfinished letters. */
async function queuesOf(admin: AdminClient, group?: string): Promise<LetterQueue[]> {
  const answers = await inParallel(await admin.masters(), (broker) =>
    letterQueuesAt(admin, broker, group),
  )
  return answers.flatMap(({ queues }) => queues).filter(({ unfinished }) => unfinished.length > 0)
}

async function deadLetterGroups(admin: AdminClient): Promise<readonly DeadLetterGroup[]> {
  const byGroup = Map.groupBy(await queuesOf(admin), ({ group }) => group)
  const groups = await inParallel([...byGroup], async ([name, queues]) => {
    const pieces = await inParallel(queues, (queue) => readPiece(admin, queue, queue.maxOffset, 1))
    const times = pieces.flatMap(({ messages }) => messages.map((one) => historyOf(one).firstMs))
    const count = queues.reduce((sum, { unfinished }) => sum + sizeOf(unfinished), 0)
    return { name, count, lastMs: Math.max(0, ...times) }
  })
  return groups.toSorted((left, right) => right.lastMs - left.lastMs)
}

async function deadLetters(
  admin: AdminClient,
  group: string,
  after: string | undefined,
): Promise<MessagePage> {
  const ends = endsIn(after)
  const pieces = await inParallel(await queuesOf(admin, group), (queue) => {
    const end = after === undefined ? queue.maxOffset : (ends.get(keyOf(queue)) ?? 0)
    return readPiece(admin, queue, end, PIECE_COUNT)
  })
  const { messages, next } = pageOf(pieces)
  return {
    messages: messages.map((one) => ({ ...messageRow(one), storedMs: historyOf(one).firstMs })),
    next: next ?? null,
    reachedMs: messages.at(-1)?.storeTimestampMs ?? null,
  }
}

/** Reads the last unfinished letters before an offset. */
async function readPiece(
  admin: AdminClient,
  queue: LetterQueue,
  end: number,
  count: number,
): Promise<Piece> {
  const unfinished = within(queue.unfinished, { from: 0, to: end })
  const ranges: OffsetRange[] = []
  let leftCount = count
  for (const { from, to } of unfinished.toReversed()) {
    if (leftCount === 0) break
    ranges.unshift({ from: Math.max(from, to - leftCount), to })
    leftCount -= sizeOf(ranges.slice(0, 1))
  }
  const read = await inParallel(ranges, (range) => Array.fromAsync(messagesAt(admin, queue, range)))
  const [first = end, start = end] = [unfinished[0]?.from, ranges[0]?.from]
  return { queue, first, start, end, messages: read.flat() }
}

/** Goes on when one fails, so that the answer has an outcome for each. */
async function resend(workspace: Workspace, input: Input): Promise<readonly ResendOutcome[]> {
  const { admin } = workspace
  const group = input.text('group')
  const toOrigin = input.flag('toOrigin')
  const places = [...new Set(input.texts('places'))]
  if (places.length > RESEND_MAX)
    throw invalid('Select at most {count} messages.', { count: RESEND_MAX })
  const queues = await queuesOf(admin, group)
  const keeping = new Set<LetterQueue>()
  for (const queue of queues) if (!(await mayFinish(admin, queue))) keeping.add(queue)
  const sent = new Map<LetterQueue, Map<string, ReceivedMessage>>()
  const errors = new Map<string, string>()
  const found = await inParallel(places, async (place) => {
    try {
      return [{ place, ...(await letterAt(admin, group, place, queues)) }]
    } catch (error) {
      errors.set(place, failureText(error))
      return []
    }
  })
  const waves = new SendWaves()
  const oldestFirst = found
    .flat()
    .sort(
      (left, right) => historyOf(left.message).firstOffset - historyOf(right.message).firstOffset,
    )
  await Promise.all(
    oldestFirst.map(async ({ message, place, queue }) => {
      try {
        await workspace.deadLetterSender.send(message, group, toOrigin, waves)
        if (!keeping.has(queue)) sent.getOrInsert(queue, new Map()).set(place, message)
      } catch (error) {
        errors.set(place, failureText(error))
      }
    }),
  )
  for (const [queue, letters] of sent) {
    await finishLetters(admin, queue, [...letters.values()].map(rangeOf)).catch((error) => {
      const text = t('sent, but still listed: {reason}', { reason: failureText(error) })
      for (const place of letters.keys()) errors.set(place, text)
    })
  }
  return places.map((place) => ({ place, error: errors.get(place) ?? null }))
}

async function letterAt(
  admin: AdminClient,
  group: string,
  place: string,
  queues: readonly LetterQueue[],
): Promise<Letter> {
  const message = await messageAt(admin, DEAD_LETTER_PREFIX + group, place)
  if (message === undefined) throw invalid('expired')
  const queue = queues.find((one) => keyOf(one) === keyOf(message.queue))
  if (queue !== undefined && hasOffset(queue.unfinished, message.queueOffset))
    return { queue, message }
  throw invalid('already resent, purged or consumed')
}
