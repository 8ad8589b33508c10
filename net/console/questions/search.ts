/** Finds everything by one text, which may be a line of a log. */

import { isRefusal } from '../../client/admin/admin-calls.ts'
import { groupConnections } from '../../client/admin/group-requests.ts'
import type { ReceivedMessage } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { pending } from '../actions/pending.ts'
import type { Questions } from '../api.ts'
import { findByPlace, findInTopics } from '../messages/every-topic.ts'
import { messageRow } from '../messages/message-rows.ts'
import type { Hit } from '../search-answers.ts'
import { counted } from '../text/duration.ts'
import { isMessageId, wordsIn } from '../text/line-words.ts'
import { listed, t } from '../text/translate.ts'
import { groupPage, topicPage } from '../verdict/connection-causes.ts'
import { consumerPage } from '../verdict/consumer-name.ts'
import type { Workspace } from '../workspace.ts'
import { topicRows } from './topics.ts'

/** Hits of each kind. */
const HITS_MAX = 6
/** An address or client id. */
const CLIENT = /^[\d.]+[.:@][\w.:@#-]*$/
const GROUPS_ASKED_MAX = 500
/** Each word of a line costs a look into the index of every topic. */
const WORDS_MAX = 48
const LOOKUPS_MAX = 4_000
/** A line may have no space, as in JSON or Chinese. */
const LINE = /[\s"=，。：]/
const IP_ADDRESS = /^\d+(?:\.\d+){3}(?:[:@]|$)/

/** The state of one search for messages. */
interface Lookup {
  readonly workspace: Workspace
  readonly topics: readonly string[]
  /** Whether there may be more, because of a limit or a failed request. */
  isPartial: boolean
}

export const searchQuestions: Questions = {
  '/api/search': (workspace, { query, signal }) =>
    search(workspace, (query.get('text') ?? '').trim(), signal),
}

async function search(
  workspace: Workspace,
  text: string,
  signal: AbortSignal,
): Promise<readonly Hit[]> {
  const { admin, watch } = workspace
  const rows = await topicRows(admin, watch)
  const topics = rows.filter(({ kind }) => kind === 'own').map(({ name }) => name)
  const lookup = { workspace, topics, isPartial: watch.unreported.length > 0 }
  const words = wordsIn(text)
  if (!LINE.test(text) && !words.some(isMessageId)) {
    return [...(await nameHits(lookup, text, [])), ...(await wordHits(lookup, text))]
  }
  const countMax = Math.min(WORDS_MAX, Math.ceil(LOOKUPS_MAX / Math.max(1, topics.length)))
  lookup.isPartial ||= words.length > countMax
  const hits: Hit[] = []
  for (const word of words.slice(0, countMax)) {
    const isFoundById = !isMessageId(word) && hits.some(({ kind }) => kind === 'message')
    if (signal.aborted || isFoundById || hits.length >= HITS_MAX) break
    hits.push(...(await storedHits(lookup, word)), ...(await pendingHits(lookup, word)))
  }
  const problem = t('Not found, but the search was incomplete')
  if (hits.length === 0 && lookup.isPartial) {
    hits.push({ kind: 'problem', text: problem, detail: '', to: '/messages' })
  }
  return [...hits, ...(await nameHits(lookup, text, words))]
}

/** While a name or key is being typed, its messages are only offered, which costs no look-up. */
async function wordHits(lookup: Lookup, word: string): Promise<readonly Hit[]> {
  const waiting = word === '' ? [] : await pendingHits(lookup, word)
  return waiting.length === 0 ? [keyHit(word)] : [...(await storedHits(lookup, word)), ...waiting]
}

function keyHit(text: string): Hit {
  const to = `/messages?key=${encodeURIComponent(text)}`
  return { kind: 'key', text, detail: t('messages with this key, in all topics'), to }
}

/** @param words those of a line, of which only whole names count */
async function nameHits(
  { topics, workspace }: Lookup,
  text: string,
  words: readonly string[],
): Promise<readonly Hit[]> {
  const { watch } = workspace
  const among = (names: readonly string[]): readonly string[] => [
    ...new Set([...named(text, names), ...names.filter((name) => words.includes(name))]),
  ]
  const client = CLIENT.test(text) ? text : words.find((word) => IP_ADDRESS.test(word))
  const hits: Hit[] = [
    ...among(watch.groups.map(({ name }) => name)).map((name): Hit => {
      return { kind: 'group', text: name, detail: '', to: groupPage(name) }
    }),
    ...among(topics).map((name): Hit => {
      return { kind: 'topic', text: name, detail: '', to: topicPage(name) }
    }),
    ...(client === undefined ? [] : await clientHits(workspace, client)),
  ]
  for (const { address, brokerName } of watch.brokers) {
    if (!brokerName.includes(text) && !address.startsWith(text)) continue
    hits.push({ kind: 'broker', text: brokerName, detail: address, to: '/brokers' })
  }
  return hits
}

/** Names that contain the text: the same name first, then those that begin with it. */
function named(text: string, names: readonly string[]): readonly string[] {
  const wanted = text.toLowerCase()
  const rank = (name: string): number => {
    const at = name.toLowerCase().indexOf(wanted)
    return at === 0 && name.length === text.length ? -1 : at
  }
  const found = names.filter((name) => name.toLowerCase().includes(wanted))
  found.sort((left, right) => rank(left) - rank(right) || left.length - right.length)
  return found.slice(0, HITS_MAX)
}

/** A word that looks like a message id may be a key, too. */
async function storedHits(lookup: Lookup, word: string): Promise<readonly Hit[]> {
  const { admin, watch } = lookup.workspace
  const find = async (text: string, isId: boolean): Promise<readonly ReceivedMessage[]> => {
    const found = await findInTopics(admin, { topics: lookup.topics, text, isId })
    lookup.isPartial ||= found.isPartial
    return found.messages
  }
  if (isMessageId(word)) {
    const id = word.toUpperCase()
    const placed = await findByPlace(admin, watch, id)
    const messages = placed === undefined ? await find(id, true) : [placed]
    if (messages.length > 0) return messages.slice(0, HITS_MAX).map(messageHit)
  }
  return (await find(word, false)).length === 0 ? [] : [keyHit(word)]
}

function messageHit(message: ReceivedMessage): Hit {
  const { bodyStart, place, topic } = messageRow(message)
  const to = `/messages?${String(new URLSearchParams({ topic, at: place }))}`
  return { kind: 'message', text: topic, detail: bodyStart, to }
}

/** Scheduled messages and undecided transactions are in no topic yet. */
async function pendingHits(lookup: Lookup, word: string): Promise<readonly Hit[]> {
  for (const key of new Set([word, isMessageId(word) ? word.toUpperCase() : word])) {
    const { abandoned, timers, transactions } = await pending(lookup.workspace, {
      key,
      topic: undefined,
    })
    lookup.isPartial ||= abandoned.isCut || timers.isCut || transactions.isCut
    const counts = [
      timers.rows.length > 0 && counted(timers.rows.length, 'scheduled message'),
      transactions.rows.length > 0 && counted(transactions.rows.length, 'open transaction'),
      abandoned.rows.length > 0 && counted(abandoned.rows.length, 'abandoned transaction'),
    ].filter((count) => count !== false)
    const to = `/pending?key=${encodeURIComponent(key)}`
    if (counts.length > 0) return [{ kind: 'pending', text: key, detail: listed(counts), to }]
  }
  return []
}

async function clientHits({ admin, watch }: Workspace, text: string): Promise<readonly Hit[]> {
  const groups = watch.groups.slice(0, GROUPS_ASKED_MAX)
  const found = await inParallel(groups, async (group): Promise<readonly Hit[]> => {
    const name = group.queues[0]?.progress.brokerName ?? ''
    const broker = watch.brokerOf(name)
    const connection =
      broker && (await groupConnections(admin, broker, group.name).catch(unlessDenied))
    const clients = connection?.connectionSet ?? []
    return clients
      .filter(({ clientAddr, clientId }) => `${clientId} ${clientAddr}`.includes(text))
      .map(({ clientId }) => {
        const detail = t('consumer of {group}', { group: group.name })
        return {
          kind: 'client',
          text: clientId,
          detail,
          to: consumerPage(group.name, { clientId }),
        }
      })
  })
  return found.flat().slice(0, HITS_MAX)
}

/** An address in a log line must not fail the search of a user who may not inspect groups. */
function unlessDenied(error: unknown): undefined {
  if (isRefusal(error, ResponseCode.NO_PERMISSION)) return undefined
  throw error
}
