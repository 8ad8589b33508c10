/** Lists dead letters, and sends them again with the outcome of each. */
import type { ReceivedMessage } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import { DEAD_LETTER_PREFIX } from '../../protocol/system-topics.ts'
import type { DeadLetterGroup, ResendOutcome } from '../action-answers.ts'
import type { Actions, Questions } from '../api.ts'
import type { Input } from '../input.ts'
import type { MessagePage } from '../message-answers.ts'
import { messageRow } from '../messages/message-rows.ts'
import { newestFirst } from '../messages/newest-first.ts'
import { messageAt } from '../questions/messages.ts'
import { topicRows } from '../questions/topics.ts'
import { failureText, invalid } from '../refusals.ts'
import { t } from '../text/translate.ts'
import type { Workspace } from '../workspace.ts'

/** An action with more would take longer than a browser waits. */
const RESEND_MAX = 1_000

export const deadLetterQuestions: Questions = {
  '/api/dead-letters': (workspace) => deadLetterGroups(workspace),
  '/api/dead-letters/*': ({ admin, watch }, { query, rest }) =>
    deadLetters({ admin, watch }, rest, query.get('after') ?? undefined),
}

export const deadLetterActions: Actions = {
  resend: (workspace, input) => resend(workspace, input),
}

async function deadLetterGroups({ admin, watch }: Workspace): Promise<readonly DeadLetterGroup[]> {
  const names = (await topicRows(admin, watch)).map(({ name }) => name)
  const topics = names.filter((name) => name.startsWith(DEAD_LETTER_PREFIX))
  const groups = await inParallel(topics, async (topic): Promise<DeadLetterGroup> => {
    const { queues } = await admin.topics.status(topic)
    return {
      name: topic.slice(DEAD_LETTER_PREFIX.length),
      count: queues.reduce((sum, { maxOffset, minOffset }) => sum + maxOffset - minOffset, 0),
      lastMs: Math.max(0, ...queues.map(({ lastUpdateTimestampMs }) => lastUpdateTimestampMs)),
    }
  })
  const full = groups.filter(({ count }) => count > 0)
  return full.sort((left, right) => right.lastMs - left.lastMs)
}

async function deadLetters(
  { admin, watch }: Pick<Workspace, 'admin' | 'watch'>,
  group: string,
  after: string | undefined,
): Promise<MessagePage> {
  await watch.start()
  const query = { topic: DEAD_LETTER_PREFIX + group, untilMs: undefined, after }
  const { messages, next } = await newestFirst(admin, query)
  return {
    messages: messages.map(messageRow),
    next: next ?? null,
    reachedMs: messages.at(-1)?.storeTimestampMs ?? null,
  }
}

/** Goes on when one fails, so that the answer has an outcome for each. */
async function resend(workspace: Workspace, input: Input): Promise<readonly ResendOutcome[]> {
  const group = input.text('group')
  const toOrigin = input.flag('toOrigin')
  const places = input.texts('places')
  if (places.length > RESEND_MAX)
    throw invalid('Select at most {count} messages.', { count: RESEND_MAX })
  const topic = DEAD_LETTER_PREFIX + group
  return inParallel(places, async (place): Promise<ResendOutcome> => {
    try {
      const message: ReceivedMessage | undefined = await messageAt(workspace.admin, topic, place)
      if (message === undefined) return { place, error: t('expired') }
      await workspace.deadLetterSender.send(message, group, toOrigin)
      return { place, error: null }
    } catch (error) {
      return { place, error: failureText(error) }
    }
  })
}
