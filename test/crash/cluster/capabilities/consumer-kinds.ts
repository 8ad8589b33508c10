/** Every kind of consumer behind one interface, for `deployments.ts`. */
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Filter,
  LitePullConsumer,
  PushConsumer,
  type PushConsumerOptions,
  SimpleConsumer,
} from '../../../../net/client/index.ts'
import { receiveRequest } from '../../../net/grpc/grpc-client.ts'
import { Abort, attempt } from '../model/findings.ts'
import type { World } from '../world.ts'
import { call, INVISIBLE_SECONDS } from './grpc-consumer.ts'

const POLL_MS = 200
const QUICK = { rebalanceIntervalMs: 500, persistIntervalMs: 200 }

export interface MemberSetup {
  readonly world: World
  readonly group: string
  readonly topics: readonly string[]
  readonly filter: Filter
  /** For the offsets of a broadcasting consumer. */
  readonly offsetFolder: string
  readonly instanceName: string
  /** @returns false to fail the delivery, which only kinds that retry within seconds do */
  readonly handle: (body: string, mayFail: boolean) => boolean
}

export interface RunningMember {
  refilter(filter: Filter): Promise<void>
  close(): Promise<void>
}

export const CONSUMER_KINDS = {
  push: (setup) => push(setup, {}),
  orderly: (setup) => push(setup, { consumeMode: 'orderly', suspendMs: 50, lockIntervalMs: 500 }),
  broadcast: (setup) =>
    push(setup, { messageModel: 'broadcasting', offsetFolder: setup.offsetFolder }, false),
  pop: (setup) => push(setup, { requestMode: 'pop', invisibleMs: 5_000 }, false),
  pull,
  simple,
  grpc,
} satisfies Record<string, (setup: MemberSetup) => Promise<RunningMember>>

export type ConsumerKind = keyof typeof CONSUMER_KINDS

function optionsOf({ filter, group, instanceName, topics, world }: MemberSetup) {
  const subscriptions = Object.fromEntries(topics.map((topic) => [topic, filter]))
  return { ...world.clientOptions, group, instanceName, subscriptions }
}

function runningOf(
  { topics }: MemberSetup,
  consumer: { subscribe(topic: string, filter: Filter): Promise<void> },
  close: () => Promise<void>,
): RunningMember {
  return {
    async refilter(filter) {
      for (const topic of topics) await consumer.subscribe(topic, filter)
    },
    close,
  }
}

async function push(
  setup: MemberSetup,
  options: Partial<PushConsumerOptions>,
  mayFail = true,
): Promise<RunningMember> {
  const consumer = await PushConsumer.start({
    ...optionsOf(setup),
    ...QUICK,
    ...options,
    onMessage: async ([one]) => (setup.handle(one!.body.toString(), mayFail) ? 'success' : 'later'),
  })
  return runningOf(setup, consumer, () => consumer.close())
}

async function pull(setup: MemberSetup): Promise<RunningMember> {
  const consumer = await LitePullConsumer.start({ ...optionsOf(setup), ...QUICK })
  const stop = repeat(async () => {
    for (const { body } of await consumer.poll({ timeoutMs: POLL_MS }))
      setup.handle(body.toString(), false)
  })
  return runningOf(setup, consumer, () => stop().then(() => consumer.close()))
}

async function simple(setup: MemberSetup): Promise<RunningMember> {
  const consumer = await SimpleConsumer.start({ ...optionsOf(setup), invisibleMs: 1_000 })
  const stop = repeat(async () => {
    const messages = await consumer.receive({ timeoutMs: POLL_MS })
    await consumer.ack(messages.filter(({ body }) => setup.handle(body.toString(), true)))
  })
  return runningOf(setup, consumer, () => stop().then(() => consumer.close()))
}

async function grpc({ filter, group, handle, topics, world }: MemberSetup): Promise<RunningMember> {
  const receive = async (name: string, wanted: Filter) => {
    const { grpcAddress } = (await world.group.term()).master
    const isTags = typeof wanted === 'string'
    const request = receiveRequest(group, name, {
      filterExpression: { type: isTags ? 'TAG' : 'SQL', expression: isTags ? wanted : wanted.sql },
      invisibleDuration: { seconds: INVISIBLE_SECONDS },
      longPollingTimeout: { seconds: 0 },
    })
    const responses = await call(grpcAddress, 'ReceiveMessage', request)
    const entries = responses.flatMap(({ message }) => {
      if (message === undefined) return []
      handle(Buffer.from(message.body).toString(), false)
      return { receiptHandle: message.systemProperties.receiptHandle }
    })
    if (entries.length === 0) return
    await call(grpcAddress, 'AckMessage', { group: { name: group }, topic: { name }, entries })
  }
  const start = (wanted: Filter) =>
    repeat(async () => {
      for (const name of topics) await receive(name, wanted)
    })
  let stop = start(filter)
  return {
    async refilter(wanted) {
      await stop()
      stop = start(wanted)
    },
    close: () => stop(),
  }
}

/** @returns a function that ends the repetition, and waits for the step in progress */
function repeat(step: () => Promise<void>): () => Promise<void> {
  const stopping = new AbortController()
  const running = (async () => {
    try {
      while (!stopping.signal.aborted) await Promise.all([attempt(step), sleep(POLL_MS)])
    } catch (error) {
      if (!(error instanceof Abort)) throw error
    }
  })()
  return () => {
    stopping.abort()
    return running
  }
}
