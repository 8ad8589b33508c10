/** Sends, pops and acknowledgements over the remoting protocol, for Agena and RocketMQ. */
import { randomBytes, randomUUID } from 'node:crypto'
import { PropertyName } from '../../engine/format/message-const.ts'
import { propertiesToString } from '../../engine/format/properties-codec.ts'
import { messagesIn } from '../../engine/format/stored-message.ts'
import { refusal } from '../../net/cli/load/errors.ts'
import { ORDERLY_REVIVE_QUEUE_ID } from '../../net/protocol/pop/extra-info.ts'
import { INIT_MODE } from '../../net/protocol/pop/pop-headers.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { ResponseCode } from '../../net/protocol/response-code.ts'
import { toShortNames } from '../../net/protocol/send-message.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { createRequest, type RemotingCommand } from '../../net/remoting/remoting-command.ts'
import { brokerName } from '../versus/sides/side.ts'
import {
  BATCH_COUNT,
  type Calls,
  type Channel,
  CONSUMER_COUNT,
  INVISIBLE_MS,
  messagesOf,
  POLL_MS,
  PRODUCER_COUNT,
} from './calls.ts'

type Fields = Readonly<Record<string, string | number | boolean | undefined>>

const TIMEOUT_MS = 60_000
const EMPTY_CODES: readonly number[] = [ResponseCode.POLLING_TIMEOUT, ResponseCode.PULL_NOT_FOUND]
const ID_DIGITS = 12

/** Creates the topic and the group of a channel. */
export async function createChannel(broker: string, channel: Channel, attributes = '') {
  const { group: groupName, isLite, topic } = channel
  await using client = new RemotingClient()
  await ask(client, broker, RequestCode.UPDATE_AND_CREATE_TOPIC, {
    topic,
    defaultTopic: 'TBW102',
    readQueueNums: CONSUMER_COUNT,
    writeQueueNums: CONSUMER_COUNT,
    perm: 6,
    topicFilterType: 'SINGLE_TAG',
    order: false,
    attributes: `+message.type=${isLite ? 'LITE' : 'FIFO'}${attributes}`,
  })
  const binding = isLite ? { '+lite.bind.topic': topic } : {}
  const group = { groupName, consumeMessageOrderly: true, attributes: binding }
  const code = RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP
  await ask(client, broker, code, {}, Buffer.from(JSON.stringify(group)))
}

/** Lets the broker look again for the names of a channel's group that have messages. */
export async function dispatchAgain(broker: string, { group }: Channel): Promise<void> {
  await using client = new RemotingClient()
  await ask(client, broker, RequestCode.TRIGGER_LITE_DISPATCH, { group })
}

export class RemotingCalls implements Calls {
  readonly #broker: string
  readonly #channel: Channel
  readonly #messages: ReturnType<typeof messagesOf>
  readonly #producers = Array.from({ length: PRODUCER_COUNT }, () => new RemotingClient())
  readonly #consumers = Array.from({ length: CONSUMER_COUNT }, () => new RemotingClient())
  readonly #idPrefix = randomBytes(10).toString('hex').toUpperCase()
  #sentCount = 0

  constructor(broker: string, channel: Channel) {
    this.#broker = broker
    this.#channel = channel
    this.#messages = messagesOf(channel)
  }

  async send(producer: number, name: string, queueId: number): Promise<void> {
    const { isLite, topic } = this.#channel
    const { body, keys, properties: own, tags } = this.#messages.next()
    const properties = new Map(own)
    const id = this.#idPrefix + String(++this.#sentCount).padStart(ID_DIGITS, '0')
    if (tags !== undefined) properties.set(PropertyName.TAGS, tags)
    if (keys?.length) properties.set(PropertyName.KEYS, keys.join(' '))
    properties.set(PropertyName.WAIT_STORE_MSG_OK, 'true')
    properties.set(PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, id)
    properties.set(isLite ? PropertyName.LITE_TOPIC : PropertyName.SHARDING_KEY, name)
    const fields = toShortNames({
      producerGroup: 'senders',
      topic,
      defaultTopic: 'TBW102',
      defaultTopicQueueNums: 4,
      queueId,
      sysFlag: 0,
      bornTimestamp: Date.now(),
      flag: 0,
      properties: propertiesToString(properties),
      reconsumeTimes: 0,
      unitMode: false,
      batch: false,
      maxReconsumeTimes: undefined,
      bname: brokerName,
    })
    await ask(this.#producers[producer]!, this.#broker, RequestCode.SEND_MESSAGE_V2, fields, body)
  }

  async subscribe(consumer: number, liteTopicSet: readonly string[]): Promise<void> {
    const { group, topic } = this.#channel
    const clientId = clientIdOf(consumer)
    const subscriptionSet = [{ action: 'COMPLETE_ADD', clientId, group, topic, liteTopicSet }]
    const body = Buffer.from(JSON.stringify({ subscriptionSet }))
    await ask(this.#consumers[consumer]!, this.#broker, RequestCode.LITE_SUBSCRIPTION_CTL, {}, body)
  }

  async consume(consumer: number): Promise<number> {
    const { group: consumerGroup, isLite, topic } = this.#channel
    const queueId = isLite ? 0 : consumer
    const { body, extFields } = await this.#pop(consumer)
    const times = `${extFields.get('popTime')} ${INVISIBLE_MS} ${ORDERLY_REVIVE_QUEUE_ID}`
    let startOffset: number | undefined
    const acks = Array.from(messagesIn(body), ({ properties, queueOffset }) => {
      const liteTopic = properties.get(PropertyName.LITE_TOPIC)
      const offset = Number(properties.get(PropertyName.INNER_MULTI_QUEUE_OFFSET) ?? queueOffset)
      if (isLite || startOffset === undefined) startOffset = offset
      const extraInfo = `${startOffset} ${times} 0 ${brokerName} ${queueId} ${offset}`
      const fields = { consumerGroup, topic, queueId, extraInfo, offset, liteTopic }
      return ask(this.#consumers[consumer]!, this.#broker, RequestCode.ACK_MESSAGE, fields)
    })
    return (await Promise.all(acks)).length
  }

  async close(): Promise<void> {
    await Promise.all([...this.#producers, ...this.#consumers].map((one) => one.destroy()))
  }

  #pop(consumer: number): Promise<RemotingCommand> {
    const { group, isLite, topic } = this.#channel
    const own = isLite
      ? { clientId: clientIdOf(consumer), maxMsgNum: BATCH_COUNT }
      : { queueId: consumer, maxMsgNums: BATCH_COUNT, order: true, initMode: INIT_MODE.FIRST }
    const code = isLite ? RequestCode.POP_LITE_MESSAGE : RequestCode.POP_MESSAGE
    return ask(this.#consumers[consumer]!, this.#broker, code, {
      consumerGroup: group,
      topic,
      invisibleTime: INVISIBLE_MS,
      pollTime: POLL_MS,
      bornTime: Date.now(),
      attemptId: randomUUID(),
      ...own,
    })
  }
}

function clientIdOf(consumer: number): string {
  return `127.0.0.1@gateway-${consumer}`
}

/** @throws {LoadError} for any code but success and that of an empty pop */
async function ask(
  client: RemotingClient,
  broker: string,
  code: number,
  fields: Fields,
  body: Buffer = Buffer.alloc(0),
): Promise<RemotingCommand> {
  const extFields = new Map<string, string>()
  for (const name in fields) if (fields[name] !== undefined) extFields.set(name, `${fields[name]}`)
  const response = await client.invoke(broker, createRequest(code, { extFields, body }), TIMEOUT_MS)
  if (response.code === ResponseCode.SUCCESS || EMPTY_CODES.includes(response.code)) return response
  throw refusal(`request ${code}`, response.code, response.remark ?? '')
}
