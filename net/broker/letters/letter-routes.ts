/** GET_DEAD_LETTERS and FINISH_DEAD_LETTERS. */
import type { QueueKey, Store } from '../../../workers/store/store.ts'
import {
  type DeadLetterQueues as Answer,
  DeadLetterQueues,
  FinishDeadLettersBody,
  FinishDeadLettersRequestHeader,
  FinishedDeadLetters,
  GetDeadLettersRequestHeader,
  historyOf,
} from '../../protocol/dead-letters.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { addRange, hasOffset, type OffsetRange, within } from '../../protocol/offset-ranges.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { DEAD_LETTER_PREFIX } from '../../protocol/system-topics.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'
import type { Route } from '../base/routes.ts'
import type { SubscriptionGroups } from '../subscriptions/subscription-groups.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import type { LetterKeeper } from './letter-keeper.ts'
import type { LetterLedger } from './letter-ledger.ts'

export interface LetterRoutesParts {
  readonly store: Store
  readonly topics: Pick<TopicConfigs, 'find'>
  readonly groups: Pick<SubscriptionGroups, 'get'>
  readonly ledger: LetterLedger
  readonly letters: LetterKeeper
}

export function letterRoutes(parts: LetterRoutesParts): readonly Route[] {
  return [
    [RequestCode.GET_DEAD_LETTERS, (request) => getLetters(parts, request)],
    [RequestCode.FINISH_DEAD_LETTERS, (request) => finishLetters(parts, request)],
  ]
}

async function getLetters(
  parts: LetterRoutesParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { topic } = decodeHeader(GetDeadLettersRequestHeader, request.extFields)
  const answer = await parts.letters.mover.alone(() => queuesOf(parts, topic || undefined))
  await whenCaughtUp(parts.store)
  return createResponse(request, ResponseCode.SUCCESS, {
    body: encodeBody(DeadLetterQueues, answer),
  })
}

async function queuesOf(
  { groups, ledger, store, topics }: LetterRoutesParts,
  topic: string | undefined,
): Promise<Answer> {
  const queues = []
  for (const queue of ledger.queues(topic)) {
    await store.reads.loadMinOffset(queue.topic, queue.queueId)
    queues.push({
      ...queue,
      maxOffset: store.maxQueueOffset(queue.topic, queue.queueId),
      unfinished: [...ledger.unfinished(queue)],
      copiedOffset: ledger.entryOf(queue)?.copiedOffset ?? 0,
    })
  }
  if (topic === undefined) return { queues, isKnown: true }
  const group = groups.get(topic.slice(DEAD_LETTER_PREFIX.length))
  return { queues, isKnown: (group ?? topics.find(topic)) !== undefined }
}

async function finishLetters(
  parts: LetterRoutesParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { ledger, letters, store } = parts
  const header = decodeHeader(FinishDeadLettersRequestHeader, request.extFields)
  const { offsets } = decodeBody(FinishDeadLettersBody, request.body)
  const count = await letters.mover.alone(async () => {
    const { queueId, seenOffset, topic } = header
    const queue = ledger.queues(topic).find((one) => one.queueId === queueId)
    if (queue === undefined) {
      const remark = `queue ${queueId} of topic ${topic} has no dead letters`
      throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, remark)
    }
    const seen = within(offsets, { from: 0, to: seenOffset })
    return ledger.finish(queue, await withCopies(parts, queue, seen, seenOffset))
  })
  await letters.mover.whenDurable()
  letters.reviewSoon()
  store.retention.checkSoon()
  const body = encodeBody(FinishedDeadLetters, { count })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/** Adds the copies that retention has made of these letters since they were selected. */
async function withCopies(
  { ledger, letters, store }: LetterRoutesParts,
  queue: QueueKey,
  selected: readonly OffsetRange[],
  seenOffset: number,
): Promise<OffsetRange[]> {
  const all: OffsetRange[] = []
  for (const range of selected.toSorted((left, right) => left.from - right.from)) {
    addRange(all, range)
  }
  const later = { from: seenOffset, to: ledger.entryOf(queue)?.copiedOffset ?? 0 }
  if (later.from >= later.to) return all
  await whenCaughtUp(store)
  for await (const { message } of letters.mover.read(queue, later)) {
    const { movedFrom } = historyOf(message)
    if (movedFrom === undefined || !hasOffset(all, movedFrom)) continue
    addRange(all, { from: message.queueOffset, to: message.queueOffset + 1 })
  }
  return all
}
