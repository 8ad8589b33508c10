/**
 * Goal: the same events end the wait of a pull, a pop, a notification and a gRPC receive, at once.
 * Method: every rule with every kind, as a user with the least permissions. Requests wait for
 * longer than a test may take, and no message comes unless the rule sends one.
 */
import { afterAll, describe, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { popFields } from '../../../helpers/pop-requests.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { newName } from '../../../helpers/running-standalone.ts'
import { SecuredBroker, type SignedClient } from '../../../helpers/secured-broker.ts'
import { whenBuilt } from '../../../helpers/until.ts'
import { GrpcClient, responsesOf } from '../../grpc/grpc-client.ts'
import { bodiesOf, Subscription } from '../pop/pop-broker.ts'

const WAIT_MS = 60_000
const SUSPEND_WITH_SUBSCRIPTION = 6
const OUTCOMES = new Map<number | string, string>([
  [ResponseCode.SUCCESS, 'found'],
  ['OK', 'found'],
  [ResponseCode.PULL_NOT_FOUND, 'nothing'],
  [ResponseCode.POLLING_TIMEOUT, 'nothing'],
  ['MESSAGE_NOT_FOUND', 'nothing'],
  [ResponseCode.NO_PERMISSION, 'forbidden'],
  ['FORBIDDEN', 'forbidden'],
  ['UNAUTHORIZED', 'forbidden'],
  [ResponseCode.TOPIC_NOT_EXIST, 'no topic'],
  ['TOPIC_NOT_FOUND', 'no topic'],
  [ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, 'no group'],
  ['CONSUMER_GROUP_NOT_FOUND', 'no group'],
  [ResponseCode.SYSTEM_BUSY, 'full'],
  [ResponseCode.POLLING_FULL, 'full'],
  ['TOO_MANY_REQUESTS', 'full'],
])

const secured = await SecuredBroker.start()
const { root } = secured
afterAll(() => secured[Symbol.asyncDispose]())

/** One connection that asks for the messages of a group. */
interface Consumer extends AsyncDisposable {
  /** @returns a value of {@link OUTCOMES} */
  ask(waitMs: number): Promise<string>
  /** Resolves when the broker has the first request. */
  whenWaiting(): Promise<unknown>
}

function remoting(user: SignedClient, ask: (waitMs: number) => Promise<RemotingCommand>): Consumer {
  return {
    async ask(waitMs) {
      const { code, extFields, remark } = await ask(waitMs)
      if (extFields.get('pollingFull') === 'true') return 'full'
      return extFields.get('hasMsg') === 'false' ? 'nothing' : (OUTCOMES.get(code) ?? `${remark}`)
    },
    whenWaiting: () => user.ask(RequestCode.GET_GRPC_PORT),
    [Symbol.asyncDispose]: () => user[Symbol.asyncDispose](),
  }
}

function popping(code: number) {
  return (user: SignedClient, { topic, group }: Subscription) =>
    remoting(user, (pollTime) => user.ask(code, popFields(topic, group, { pollTime })))
}

const KINDS = {
  pull: (user: SignedClient, { topic, group }: Subscription) =>
    remoting(user, (suspendTimeoutMillis) => {
      const sysFlag = SUSPEND_WITH_SUBSCRIPTION
      return user.pull(topic, { consumerGroup: group, sysFlag, suspendTimeoutMillis })
    }),
  pop: popping(RequestCode.POP_MESSAGE),
  notification: popping(RequestCode.NOTIFICATION),
  receive({ credentials }: SignedClient, subscription: Subscription): Consumer {
    const client = new GrpcClient(secured.running.server.grpcAddress, { credentials })
    return {
      async ask(waitMs) {
        const longPollingTimeout = {
          seconds: Math.floor(waitMs / 1e3),
          nanos: (waitMs % 1e3) * 1e6,
        }
        const call = client.startReceive(subscription.group, subscription.topic, {
          longPollingTimeout,
        })
        const [{ status }] = await responsesOf(call)
        return OUTCOMES.get(status.code) ?? status.message
      },
      whenWaiting: () => subscription.whenWaiting(1),
      [Symbol.asyncDispose]: async () => client[Symbol.dispose](),
    }
  },
}

type Change = (subscription: Subscription, username: string) => Promise<unknown>

const RULES: readonly (readonly [event: string, outcome: string, change: Change])[] = [
  ['a message comes', 'found', (one) => one.send(['one'])],
  [
    'a message comes after changes that do not matter',
    'found',
    async (one, username) => {
      await one.createTopic(2)
      await one.saveGroup({ retryMaxTimes: 3 })
      await root.grant(username, 'Allow Pub Topic:Other')
      await using _changed = await configure('popPollingSize=1000', 'popPollingSize=1024')
      await one.send(['one'])
    },
  ],
  [
    'its user is deleted',
    'forbidden',
    (one, username) => one.demand(RequestCode.AUTH_DELETE_USER, { username }),
  ],
  [
    'its user is denied the topic',
    'forbidden',
    ({ topic }, username) => root.grant(username, `Deny Sub Topic:${topic}`),
  ],
  ['its topic becomes write-only', 'forbidden', (one) => one.createTopic(1, { perm: 2 })],
  [
    'its topic is deleted',
    'no topic',
    (one) => one.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: one.topic }),
  ],
  ['its group is disabled', 'forbidden', (one) => one.saveGroup({ consumeEnable: false })],
  [
    'its group is barred from the topic',
    'forbidden',
    ({ group, topic }) =>
      root.demand(RequestCode.UPDATE_AND_GET_GROUP_FORBIDDEN, { group, topic, readable: false }),
  ],
  [
    'its group is deleted, although groups are created on demand',
    'no group',
    (one) => one.demand(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName: one.group }),
  ],
]

async function configure(line: string, before: string): Promise<AsyncDisposable> {
  const update = async (text: string) => {
    await root.demand(RequestCode.UPDATE_BROKER_CONFIG, {}, text)
  }
  await update(line)
  return { [Symbol.asyncDispose]: () => update(before) }
}

/** No message is in memory, and the disk delivers none until the result is disposed. */
function stallDisk(): Disposable {
  const reader = secured.running.server.broker.store.reads
  const { source } = reader
  const { startOffset, trustedOffset, verified } = source
  const { promise, resolve } = Promise.withResolvers<void>()
  const stalled = { find: () => undefined, noteRead: () => undefined, load: () => promise }
  reader.source = { startOffset, trustedOffset, verified, ...stalled }
  return {
    [Symbol.dispose]() {
      reader.source = source
      resolve()
    },
  }
}

describe.each(Object.entries(KINDS))('a waiting %s', (kind, connect) => {
  // As in RocketMQ, a bar holds only for pulls without a filter of their own.
  const rules = RULES.filter(([event]) => kind !== 'pull' || !event.includes('barred'))

  async function waiting(waitMs = WAIT_MS, bodies: readonly string[] = []) {
    const subscription = new Subscription((...request) => root.invoke(requestOf(...request)))
    const { topic, group } = subscription
    await subscription.createTopic(1)
    await subscription.send(bodies)
    await whenBuilt(secured.running.server.broker.store)
    const name = newName('user')
    const user = await secured.user(name, `Allow Sub Topic:${topic}`, `Allow Sub Group:${group}`)
    const consumer = connect(user, subscription)
    const outcome = consumer.ask(waitMs).catch(() => 'closed')
    if (waitMs === WAIT_MS) await consumer.whenWaiting()
    return { ...consumer, subscription, name, outcome }
  }

  test.each(rules)('ends when %s: %s', async (_event, outcome, change) => {
    await using request = await waiting()
    await change(request.subscription, request.name)
    expect(await request.outcome).toBe(outcome)
  })

  // A notification reads no message.
  if (kind !== 'notification') {
    test.each(rules)('for the disk ends when %s: %s', async (_event, outcome, change) => {
      using disk = stallDisk()
      await using request = await waiting(WAIT_MS, ['cold'])
      await change(request.subscription, request.name)
      if (outcome === 'found') disk[Symbol.dispose]()
      expect(await request.outcome).toBe(outcome)
    })
  }

  test('ends when its time is over', async () => {
    await using request = await waiting(30)
    expect(await request.outcome).toBe('nothing')
  })

  test('ends when the broker becomes write-only', async () => {
    await using request = await waiting()
    await using _changed = await configure('brokerPermission=2', 'brokerPermission=6')
    expect(await request.outcome).toBe('forbidden')
  })

  test('counts against the limit of its connection', async () => {
    const setting = 'waitingPullsPerConnectionMax'
    await using _changed = await configure(`${setting}=1`, `${setting}=50000`)
    await using request = await waiting()
    expect(await request.ask(WAIT_MS)).toBe('full')
    await request.subscription.send(['one'])
    expect(await request.outcome).toBe('found')
  })

  test('takes nothing after its connection was closed', async () => {
    const { subscription, outcome, ...consumer } = await waiting()
    await consumer[Symbol.asyncDispose]()
    await subscription.whenWaiting(0)
    await subscription.send(['one'])
    expect([await outcome, bodiesOf(await subscription.pop())]).toEqual(['closed', ['one']])
  })
})

test('a pull beyond the end of a queue that begins again is told so', async () => {
  const subscription = new Subscription((...request) => root.invoke(requestOf(...request)))
  const { store } = secured.running.server.broker
  await subscription.createTopic(1)
  await subscription.send(['one', 'two'])
  const wait = { sysFlag: SUSPEND_WITH_SUBSCRIPTION, suspendTimeoutMillis: WAIT_MS }
  const pull = root.pull(subscription.topic, { queueOffset: 2, ...wait })
  await root.ask(RequestCode.GET_GRPC_PORT)
  // As a slave does when it copies the first message of a topic that was created again.
  await store.restartQueue(store.tail(subscription.topic, 0))
  const { code, extFields } = await pull
  expect([code, extFields.get('nextBeginOffset')]).toEqual([ResponseCode.PULL_OFFSET_MOVED, '0'])
})
