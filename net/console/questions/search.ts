/** Finds everything by one text, which may be a line of a log. */
import { groupConnections } from '../../client/admin/group-requests.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import type { Questions } from '../api.ts'
import { findByPlace, findInTopics } from '../messages/every-topic.ts'
import { messageRow } from '../messages/message-rows.ts'
import type { Hit } from '../search-answers.ts'
import { t } from '../text/translate.ts'
import { groupPage, topicPage } from '../verdict/connection-causes.ts'
import { consumerPage } from '../verdict/consumer-name.ts'
import type { Workspace } from '../workspace.ts'
import { topicRows } from './topics.ts'

/** Hits of each kind. */
const HITS_MAX = 6
/** An offset message id, also of a broker with an IPv6 address, or a unique id. */
const MESSAGE_ID = /\b(?:[\dA-F]{32}|[\dA-F]{56})\b/i
/** An address or client id. */
const CLIENT = /^[\d.]+[.:@][\w.:@#-]*$/
const GROUPS_ASKED_MAX = 500

export const searchQuestions: Questions = {
  '/api/search': (workspace, { query }) => search(workspace, (query.get('text') ?? '').trim()),
}

async function search(workspace: Workspace, text: string): Promise<readonly Hit[]> {
  const { admin, watch } = workspace
  const topics = await topicRows(admin, watch)
  const own = topics.filter(({ kind }) => kind === 'own').map(({ name }) => name)
  const [id] = MESSAGE_ID.exec(text) ?? []
  if (id !== undefined) return messageHits(workspace, id.toUpperCase(), own)
  const groups = watch.groups.map(({ name }) => name)
  const hits: Hit[] = [
    ...named(text, groups).map((name): Hit => {
      return { kind: 'group', text: name, detail: '', to: groupPage(name) }
    }),
    ...named(text, own).map((name): Hit => {
      return { kind: 'topic', text: name, detail: '', to: topicPage(name) }
    }),
    ...(CLIENT.test(text) ? await clientHits(workspace, text) : []),
  ]
  for (const { address, brokerName } of watch.brokers) {
    if (!brokerName.includes(text) && !address.startsWith(text)) continue
    hits.push({ kind: 'broker', text: brokerName, detail: address, to: '/brokers' })
  }
  const to = `/messages?key=${encodeURIComponent(text)}`
  return [...hits, { kind: 'key', text, detail: t('messages with this key, in all topics'), to }]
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

async function messageHits(
  { admin, watch }: Workspace,
  id: string,
  topics: readonly string[],
): Promise<readonly Hit[]> {
  const placed = await findByPlace(admin, watch, id)
  const { isPartial, messages } =
    placed === undefined
      ? await findInTopics(admin, { topics, text: id, isId: true })
      : { messages: [placed], isPartial: false }
  if (messages.length === 0 && isPartial) {
    const text = t('Not found, but some topics were not searched')
    return [{ kind: 'problem', text, detail: '', to: '/messages' }]
  }
  return messages.slice(0, HITS_MAX).map((message) => {
    const { bodyStart, place, topic } = messageRow(message)
    const to = `/messages?${String(new URLSearchParams({ topic, at: place }))}`
    return { kind: 'message', text: topic, detail: bodyStart, to }
  })
}

async function clientHits({ admin, watch }: Workspace, text: string): Promise<readonly Hit[]> {
  const groups = watch.groups.slice(0, GROUPS_ASKED_MAX)
  const found = await inParallel(groups, async (group): Promise<readonly Hit[]> => {
    const name = group.queues[0]?.progress.brokerName ?? ''
    const broker = watch.brokerOf(name)
    const connection = broker && (await groupConnections(admin, broker, group.name))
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
