import { ClientError, Producer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { ackFields, type Popped, popFields, poppedIn } from '../../../helpers/pop-requests.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import { until } from '../../../helpers/until.ts'
import type { Deployment } from '../released-state/deployment.ts'
import { BROKER_NAME, USERS } from '../released-state/fixture.ts'
import { HOUR_MS, POP_GROUP } from './fixture.ts'

/** Requests of the Super user to one broker, about queue 0 of a topic. */
export class Requests {
  readonly #deployment: Deployment
  readonly #address: string

  constructor(deployment: Deployment, address: string) {
    this.#deployment = deployment
    this.#address = address
  }

  ask(code: RequestCode, fields: Fields, body?: object): Promise<RemotingCommand> {
    const request = requestOf(code, fields, body && Buffer.from(JSON.stringify(body)))
    const content = { extFields: new Map(request.extFields), body: request.body }
    return this.#deployment.admin.ask(this.#address, code, content)
  }

  /** @returns undefined when the broker responds with `responseCode` */
  async askUnless(responseCode: number, code: RequestCode, fields: Fields) {
    try {
      return await this.ask(code, fields)
    } catch (error) {
      if (error instanceof ClientError && error.responseCode === responseCode) return undefined
      throw error
    }
  }

  /** @returns the queue offsets */
  async send(topic: string, bodies: readonly string[]): Promise<number[]> {
    const options = { ...this.#deployment.clientOptions(USERS.admin), sendTimeoutMs: 10_000 }
    await using producer = await Producer.start({ ...options, group: 'writers' })
    const queue = { topic, brokerName: BROKER_NAME, queueId: 0 }
    const offsets: number[] = []
    for (const body of bodies) {
      offsets.push((await producer.send({ topic, body }, { queue })).queueOffset)
    }
    return offsets
  }

  /** Pops what is visible now, for one hour. */
  async pop(topic: string, more: Fields = {}): Promise<Popped[]> {
    const fields = popFields(topic, POP_GROUP, { invisibleTime: HOUR_MS, ...more })
    const { POLLING_TIMEOUT } = ResponseCode
    const response = await this.askUnless(POLLING_TIMEOUT, RequestCode.POP_MESSAGE, fields)
    return response === undefined ? [] : poppedIn(response, topic, POP_GROUP)
  }

  /** Pops until it has `count` messages. */
  async take(topic: string, count: number, more: Fields = {}): Promise<Popped[]> {
    const taken: Popped[] = []
    await until(async () => {
      const wanted = { pollTime: 1_000, maxMsgNums: count - taken.length }
      taken.push(...(await this.pop(topic, { ...wanted, ...more })))
      return taken.length === count
    })
    return taken
  }

  async ack(...messages: readonly Popped[]): Promise<void> {
    for (const message of messages) await this.ask(RequestCode.ACK_MESSAGE, ackFields(message))
  }

  async changeInvisibleTime(message: Popped, invisibleTime: number): Promise<void> {
    await this.ask(RequestCode.CHANGE_MESSAGE_INVISIBLETIME, ackFields(message, { invisibleTime }))
  }

  async commit(consumerGroup: string, topic: string, commitOffset: number): Promise<void> {
    const fields = { consumerGroup, topic, queueId: 0, commitOffset }
    await this.ask(RequestCode.UPDATE_CONSUMER_OFFSET, fields)
  }

  async committedOffset(consumerGroup: string, topic: string): Promise<number | undefined> {
    const fields = { consumerGroup, topic, queueId: 0, setZeroIfNotFound: false }
    const { QUERY_NOT_FOUND } = ResponseCode
    const found = await this.askUnless(QUERY_NOT_FOUND, RequestCode.QUERY_CONSUMER_OFFSET, fields)
    return found && Number(found.extFields.get('offset'))
  }

  /** Bodies of the first messages. */
  async read(topic: string): Promise<string[]> {
    const queue = { topic, brokerName: BROKER_NAME, queueId: 0 }
    const { messages } = await this.#deployment.admin.messages.read(queue, 0)
    return messages.map(({ body }) => body.toString())
  }
}
