/** Finds messages by time, key, id and place. */
import { readText } from '../../../engine/base/readable-text.ts'
import type { AdminClient, ReceivedMessage } from '../../client/admin/index.ts'
import type { Questions } from '../api.ts'
import type { MessageDetail, MessagePage, MessageRow } from '../message-answers.ts'
import { findInTopics, MATCHES_MAX } from '../messages/every-topic.ts'
import { messageRow } from '../messages/message-rows.ts'
import { newestFirst } from '../messages/newest-first.ts'
import { produceCommand } from '../messages/produce-command.ts'
import { timelineOf } from '../messages/timeline.ts'
import { invalid, notFound } from '../refusals.ts'
import type { Workspace } from '../workspace.ts'
import { topicRows } from './topics.ts'

const PLACE = /^(.+):(\d+):(\d+)$/

export const messageQuestions: Questions = {
  '/api/messages': (workspace, { query }) => messagePage(workspace, query),
  '/api/message': (workspace, { query }) => messageDetail(workspace, query),
}

async function messagePage(
  { admin, watch }: Workspace,
  query: URLSearchParams,
): Promise<MessagePage> {
  const key = query.get('key') ?? ''
  const untilMs = Number(query.get('until') ?? 0) || undefined
  if (key !== '' && !query.get('topic')) {
    const topics = (await topicRows(admin, watch)).filter(({ kind }) => kind === 'own')
    const names = topics.map(({ name }) => name)
    const found = await findInTopics(admin, { topics: names, text: key, isId: false, untilMs })
    const messages = found.messages.map(messageRow).sort(byTime)
    return { messages, next: null, reachedMs: null, isPartial: found.isPartial }
  }
  const topic = requiredTopic(query)
  if (key !== '') {
    const gaps: string[] = []
    const options = {
      countMax: MATCHES_MAX,
      toMs: untilMs,
      onIncomplete: (why: string) => gaps.push(why),
    }
    const found = await admin.messages.byKey(topic, key, options)
    const isPartial = found.length >= MATCHES_MAX || gaps.length > 0
    return { messages: found.map(messageRow).reverse(), next: null, reachedMs: null, isPartial }
  }
  await watch.start()
  const { messages, next } = await newestFirst(admin, {
    topic,
    untilMs,
    after: query.get('after') ?? undefined,
  })
  const last = messages.at(-1)
  return {
    messages: messages.map(messageRow),
    next: next ?? null,
    reachedMs: last?.storeTimestampMs ?? null,
  }
}

function byTime(left: MessageRow, right: MessageRow): number {
  return right.storedMs - left.storedMs
}

async function messageDetail(
  { admin, watch }: Workspace,
  query: URLSearchParams,
): Promise<MessageDetail> {
  await watch.start()
  const message = await findMessage(admin, query)
  if (message === undefined) {
    throw notFound('Message not found. It may have expired, or belong to another topic.')
  }
  const { body } = message
  const read = readText(body)
  const bodyText = read?.charset === 'utf-8' ? read.text : null
  return {
    ...messageRow(message),
    offsetMessageId: message.offsetMessageId,
    bodyText,
    isGbk: read?.charset === 'gb18030',
    bodyBase64: body.toString('base64'),
    properties: Object.fromEntries(message.properties),
    events: await timelineOf({ admin, watch }, message),
    groups: watch.groups
      .filter((group) => group.queueLike(message.queue) !== undefined)
      .map(({ name }) => name),
    command:
      bodyText === null ? null : produceCommand(admin.nameServers.addresses, message, bodyText),
  }
}

async function findMessage(
  admin: AdminClient,
  query: URLSearchParams,
): Promise<ReceivedMessage | undefined> {
  const topic = requiredTopic(query)
  const id = query.get('id')
  if (id !== null) return admin.messages.byId(topic, id)
  return messageAt(admin, topic, query.get('at') ?? '')
}

/** @param at `broker:queue:offset` */
export async function messageAt(
  admin: AdminClient,
  topic: string,
  at: string,
): Promise<ReceivedMessage | undefined> {
  const place = PLACE.exec(at)
  if (place === null) throw invalid('Specify a message id, or broker:queue:offset.')
  const [, brokerName = '', queueId, offset] = place
  const queue = { topic, brokerName, queueId: Number(queueId) }
  const { messages } = await admin.messages.read(queue, Number(offset))
  return messages.find(({ queueOffset }) => queueOffset === Number(offset))
}

function requiredTopic(query: URLSearchParams): string {
  const topic = query.get('topic') ?? ''
  if (topic === '') throw invalid('Select a topic first.')
  return topic
}
