/** Sends to light queues and reads them, with raw requests to a broker of either product. */
import { encodeBatch } from '../../../../engine/format/batch-format.ts'
import { propertiesToString } from '../../../../engine/format/properties-codec.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { Subscription } from '../pop/pop-broker.ts'

type Properties = Readonly<Record<string, string>>

export const LITE_PARENT = { attributes: '+message.type=LITE' }
/** The fields of a pull that waits. */
export const WAITING = { sysFlag: 6, suspendTimeoutMillis: 60_000 }

export const into = (...names: string[]): Properties => ({ INNER_MULTI_DISPATCH: names.join() })
export const lite = (name: string): Properties => ({ __LITE_TOPIC: name })

export class LightClient extends Subscription {
  /** The light queue of one of its topic's lite topics. */
  liteName(liteTopic: string): string {
    return `%LMQ%$${this.topic}$${liteTopic}`
  }

  trySend(body: string, properties: Properties, more: Fields = {}): Promise<RemotingCommand> {
    const fields = { i: propertiesToString(mapOf(properties)), ...more }
    return this.ask(RequestCode.SEND_MESSAGE_V2, sendFields(this.topic, fields), Buffer.from(body))
  }

  /** The body of each message is its index. */
  tryBatch(messages: readonly Properties[]): Promise<RemotingCommand> {
    const body = encodeBatch(
      messages.map((one, at) => ({ flag: 0, body: Buffer.from(`${at}`), properties: mapOf(one) })),
    )
    const fields = sendFields(this.topic, { m: true, i: 'UNIQ_KEY\u0001batch\u0002' })
    return this.ask(RequestCode.SEND_BATCH_MESSAGE, fields, body)
  }

  pull(name: string, more: Fields = {}): Promise<RemotingCommand> {
    return this.ask(
      RequestCode.PULL_MESSAGE,
      pullFields(name, { consumerGroup: this.group, ...more }),
    )
  }

  /** One pull. Each message as `OFFSET:BODY`, with the offset that its properties give. */
  async read(name: string, more: Fields = {}): Promise<string[]> {
    const { body: records, extFields, remark } = await this.pull(name, more)
    if (!extFields.has('nextBeginOffset')) throw new Error(remark)
    return [...messagesIn(records)].map(({ body, properties }) => {
      const index = properties.get('INNER_MULTI_DISPATCH')!.split(',').indexOf(name)
      return `${properties.get('INNER_MULTI_QUEUE_OFFSET')!.split(',')[index]}:${body.toString()}`
    })
  }

  /** Its minimum and maximum offset. */
  range(name: string): Promise<number[]> {
    const codes = [RequestCode.GET_MIN_OFFSET, RequestCode.GET_MAX_OFFSET]
    return Promise.all(codes.map((code) => this.offset(code, name)))
  }

  async commit(topic: string, commitOffset: number, consumerGroup = this.group): Promise<void> {
    const fields = { consumerGroup, topic, queueId: 0, commitOffset }
    await this.demand(RequestCode.UPDATE_CONSUMER_OFFSET, fields)
  }

  committed(topic: string, consumerGroup = this.group): Promise<number> {
    return this.offset(RequestCode.QUERY_CONSUMER_OFFSET, topic, { consumerGroup })
  }

  async offset(code: number, topic: string, more: Fields = {}): Promise<number> {
    return Number((await this.demand(code, { topic, queueId: 0, ...more })).extFields.get('offset'))
  }
}

/** A new group with a new topic of one queue. */
export async function lightClient(
  { ask }: Pick<Subscription, 'ask'>,
  more: Fields = {},
): Promise<LightClient> {
  const client = new LightClient(ask)
  await client.createTopic(1, more)
  await client.saveGroup({})
  return client
}

function mapOf(properties: Properties): Map<string, string> {
  return new Map(Object.entries(properties))
}
