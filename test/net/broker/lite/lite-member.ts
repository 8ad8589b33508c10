/** A lite consumer that makes raw gRPC calls, and the topic and group that it needs. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { onTestFinished } from 'vitest'
import { createGroup } from '../../grpc/broker-setup.ts'
import {
  bodiesOf,
  type ClientCall,
  type ClientOptions,
  consumerSettings,
  type Decoded,
  GrpcClient,
  responsesOf,
} from '../../grpc/grpc-client.ts'
import { Member } from '../../grpc/member.ts'

export const EXCLUSIVE = { '+lite.sub.model': 'Exclusive' }
export const WILDCARD = { '+lite.sub.wildcard': 'true' }

export function createLiteGroup(
  broker: Parameters<typeof createGroup>[0],
  topic: string,
  attributes: object = {},
  more: object = {},
): Promise<string> {
  return createGroup(broker, { attributes: { '+lite.bind.topic': topic, ...attributes }, ...more })
}

export class LiteMember extends Member {
  readonly group: string
  readonly topic: string

  constructor(address: string | undefined, group: string, topic: string, options?: ClientOptions) {
    super(new GrpcClient(address, options), group, topic)
    this.group = group
    this.topic = topic
    onTestFinished(() => this.client[Symbol.dispose]())
  }

  introduce(clientType = 'LITE_PUSH_CONSUMER'): ClientCall {
    return this.client.introduce(consumerSettings(this.group, this.topic, { clientType }))
  }

  /** The body `ann:0` goes to the lite topic `ann`. */
  async send(...bodies: readonly string[]): Promise<void> {
    for (const body of bodies) {
      const { status } = await this.client.send(this.topic, body, { liteTopic: body.split(':')[0] })
      equal(status.code, 'OK', status.message)
    }
  }

  /** @returns the status code */
  async sync(
    action: string | number,
    liteTopicSet: readonly string[],
    offsetOption?: object,
  ): Promise<string> {
    const names = { group: { name: this.group }, topic: { name: this.topic } }
    const request = { ...names, action, liteTopicSet, offsetOption }
    return (await this.client.ask('SyncLiteSubscription', request)).status.code
  }

  async subscribe(...names: readonly string[]): Promise<this> {
    equal(await this.sync('PARTIAL_ADD', names), 'OK')
    return this
  }

  /** The messages of one receive, which does not wait. */
  async take(more: object = {}): Promise<Decoded[]> {
    const call = this.client.startReceive(this.group, this.topic, {
      longPollingTimeout: {},
      ...more,
    })
    const [{ status }, ...rest] = await responsesOf(call)
    match(status.code, /^(OK|MESSAGE_NOT_FOUND)$/, status.message)
    return rest.flatMap(({ message }) => message ?? [])
  }

  /** Takes and acknowledges what is ready. @returns the bodies */
  async drain(more?: object): Promise<string[]> {
    const messages = await this.take(more)
    for (const message of messages) equal(await this.ack(message), 'OK')
    return bodiesOf(messages)
  }

  /** The message for which `cause` wakes a waiting receive. */
  async wokenBy(cause: () => Promise<unknown>): Promise<Decoded> {
    deepEqual(bodiesOf(await this.take()), [])
    const [[message]] = await Promise.all([this.receive(1), this.client.roundTrip().then(cause)])
    return message
  }
}
