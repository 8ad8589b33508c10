/** Looks for a message when nobody knows its topic. */
import { parseOffsetMessageId } from '../../../engine/format/message-id.ts'
import type { AdminClient, BrokerAddress, ReceivedMessage } from '../../client/admin/index.ts'
import { findByOffsetId } from '../../client/admin/message-query.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import { decodeRecords } from '../../client/message/pulled-messages.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ViewMessageRequestHeader } from '../../protocol/view-message.ts'
import type { ClusterWatch } from '../watch/cluster-watch.ts'

/** Each topic costs a look into the index of its brokers. */
const TOPICS_MAX = 1_000
/** Per topic and broker. Brokers return no more by default (`maxMsgsNumBatch`). */
export const MATCHES_MAX = 64

export interface TopicsQuery {
  readonly topics: readonly string[]
  readonly text: string
  /** Whether the text is a unique id, and not a key. */
  readonly isId: boolean
  /** Latest store time of messages with a key. @default no limit */
  readonly untilMs?: number | undefined
}

export interface TopicsResult {
  readonly messages: readonly ReceivedMessage[]
  /** Whether there may be more, because of a limit or a failed request. */
  readonly isPartial: boolean
}

/** The messages with a key or unique id in any of these topics. */
export async function findInTopics(
  admin: AdminClient,
  { isId, text, topics, untilMs }: TopicsQuery,
): Promise<TopicsResult> {
  let isPartial = topics.length > TOPICS_MAX
  const onIncomplete = (): void => {
    isPartial = true
  }
  const found = await inParallel(topics.slice(0, TOPICS_MAX), async (topic) => {
    try {
      if (isId) return (await admin.messages.byId(topic, text)) ?? []
      const options = { countMax: MATCHES_MAX, toMs: untilMs, onIncomplete }
      const messages = await admin.messages.byKey(topic, text, options)
      isPartial ||= messages.length >= MATCHES_MAX
      return messages
    } catch {
      // The other topics still count, and the result says that it is incomplete.
      isPartial = true
      return []
    }
  })
  return { messages: found.flat(), isPartial }
}

/** The message at the place that an offset message id names; undefined for any other id. */
export async function findByPlace(
  admin: AdminClient,
  watch: ClusterWatch,
  id: string,
): Promise<ReceivedMessage | undefined> {
  const place = parseOffsetMessageId(id)
  if (place === undefined) return undefined
  const offset = place.physicalOffset
  return findByOffsetId(id, watch.brokers, async (broker) => {
    const found = await viewAt(admin, broker, { offset })
    // Only a request that names the topic leaves out the messages of a deleted one.
    return found && viewAt(admin, broker, { offset, topic: found.topic })
  })
}

async function viewAt(
  admin: AdminClient,
  broker: BrokerAddress,
  header: { readonly offset: number; readonly topic?: string },
): Promise<ReceivedMessage | undefined> {
  const extFields = encodeHeaderFields(ViewMessageRequestHeader, header)
  try {
    const { body } = await admin.ask(broker, RequestCode.VIEW_MESSAGE_BY_ID, { extFields })
    const [first] = await decodeRecords(body, broker.brokerName)
    return first?.message
  } catch {
    // A unique id can look like a place, at which there is nothing then.
    return undefined
  }
}
