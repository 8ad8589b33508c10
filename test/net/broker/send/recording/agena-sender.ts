/** Makes the sends of a plan with Agena's producers. */
import {
  type Message,
  Producer,
  type TransactionDecision,
  TransactionProducer,
} from '../../../../../net/client/index.ts'
import { until } from '../../../../helpers/until.ts'
import { bodyHash, type Manifest, type ManifestMessage } from '../captures.ts'
import type { PlannedMessage, PlannedSend, SendPlan } from './send-plan.ts'

export async function sendWithAgena({
  nameServer,
  credentials,
  sends,
}: SendPlan): Promise<Manifest> {
  const unchecked = new Set<string>()
  const checkTransaction = ({ messageId }: { messageId: string }): TransactionDecision =>
    unchecked.delete(messageId) ? 'commit' : 'unknown'
  const producers = new Map<string, Producer>()
  const sent: Promise<readonly ManifestMessage[]>[] = []
  for (const send of sends.map(withoutEmptyValues)) {
    const { group, kind } = send.mode
    if (!producers.has(group)) {
      const options = { nameServers: [nameServer], credentials, group }
      const started =
        kind === 'transaction'
          ? TransactionProducer.start({ ...options, checkTransaction })
          : Producer.start(options)
      producers.set(group, await started)
    }
    const rows = sendOne(producers.get(group)!, send, unchecked).then((ids) =>
      send.messages.map(({ body, ...message }, at) => ({
        ...send.mode,
        ...message,
        bodyHash: bodyHash(body),
        messageId: ids[at],
      })),
    )
    sent.push(rows)
    if (kind !== 'async') await rows
  }
  const messages = (await Promise.all(sent)).flat()
  await until(() => unchecked.size === 0)
  for (const producer of producers.values()) await producer.close()
  return { client: 'agena', addedProperties: [], messages }
}

/** The client rejects empty property values. */
function withoutEmptyValues(send: PlannedSend): PlannedSend {
  const messages = send.messages.map((message) => {
    const entries = Object.entries(message.properties).filter(([, value]) => value !== '')
    return { ...message, properties: Object.fromEntries(entries) }
  })
  return { ...send, messages }
}

/** Returns the ids of the messages; none for a one-way send. */
async function sendOne(
  producer: Producer,
  { mode, messages, shardingKey }: PlannedSend,
  unchecked: Set<string>,
): Promise<readonly string[]> {
  const { kind, decision, delayLevel, delayMs, delaySeconds, deliverAtMs } = mode
  const [first] = messages as [PlannedMessage]
  const relativeMs = delaySeconds === undefined ? delayMs : delaySeconds * 1000
  const message: Message = { ...first, delayLevel, delayMs: relativeMs, deliverAt: deliverAtMs }
  if (kind === 'batch') {
    return (await producer.sendBatch(messages)).flatMap(({ messageIds }) => messageIds)
  }
  if (kind === 'oneway') return producer.sendOneway(message).then(() => [])
  if (producer instanceof TransactionProducer) {
    const { messageId } = await producer.sendInTransaction(message, async (id) => {
      if (decision !== 'commitOnCheck') return decision
      unchecked.add(id)
      return 'unknown'
    })
    return [messageId]
  }
  return [(await producer.send(message, kind === 'ordered' ? { shardingKey } : {})).messageId]
}
