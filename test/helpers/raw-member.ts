import { ConsumerData, HeartbeatData, SubscriptionData } from '../../net/protocol/heartbeat.ts'
import { encodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import type { RequestHandler } from '../../net/remoting/request-routes.ts'
import { type Fields, REQUEST_TIMEOUT_MS, requestOf } from './request-of.ts'

/** Content of a heartbeat. */
export interface MemberBeat {
  readonly group: string
  /** Filter expressions by topic. */
  readonly topics?: Readonly<Record<string, string>>
  readonly subVersion?: number
  readonly messageModel?: 'CLUSTERING' | 'BROADCASTING'
  readonly consumeType?: 'CONSUME_ACTIVELY' | 'CONSUME_PASSIVELY' | 'CONSUME_POP'
  readonly producers?: readonly string[]
}

/** Client that sends requests as given, and records the requests of the broker. */
export class RawMember implements AsyncDisposable {
  readonly clientId: string
  /** Requests of the broker, oldest first. */
  readonly pushes: RemotingCommand[] = []
  readonly #address: string
  readonly #client: RemotingClient

  /** @param answer handles the broker's requests. @default no response */
  constructor(address: string, clientId: string, answer: RequestHandler = () => undefined) {
    this.#address = address
    this.clientId = clientId
    this.#client = new RemotingClient(
      {},
      {
        route: () => (request, connection) => {
          this.pushes.push(request)
          return answer(request, connection)
        },
      },
    )
  }

  /** The broker's requests with a code. */
  pushed(code: number): RemotingCommand[] {
    return this.pushes.filter((push) => push.code === code)
  }

  ask(
    code: number,
    fields: Fields = {},
    body?: Buffer,
    language?: string,
  ): Promise<RemotingCommand> {
    const request = requestOf(code, fields, body)
    if (language !== undefined) request.language = language
    return this.#client.invoke(this.#address, request, REQUEST_TIMEOUT_MS)
  }

  beat({ group, topics = {}, subVersion = 1, producers = [], ...kind }: MemberBeat) {
    const { messageModel = null, consumeType = null } = kind
    const consumer = ConsumerData.read({ groupName: group, messageModel, consumeType }, '')
    const subscriptionDataSet = Object.entries(topics).map(([topic, subString]) =>
      SubscriptionData.read({ topic, subString, subVersion }, ''),
    )
    const body = encodeBody(HeartbeatData, {
      clientID: this.clientId,
      consumerDataSet:
        subscriptionDataSet.length === 0 ? [] : [{ ...consumer, subscriptionDataSet }],
      heartbeatFingerprint: 0,
      producerDataSet: producers.map((groupName) => ({ groupName })),
      withoutSub: false,
    })
    return this.ask(RequestCode.HEART_BEAT, {}, body)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#client.close()
  }
}
