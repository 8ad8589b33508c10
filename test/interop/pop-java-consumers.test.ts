/**
 * Goal: Java's push consumer pops from Agena after `mqadmin setConsumeMode`.
 * Method: over TLS, as a user who may only subscribe to one topic in one group.
 */
import { join } from 'node:path'
import { afterAll, beforeAll, test } from 'vitest'
import { Producer } from '../../net/client/index.ts'
import { decodeExtraInfo } from '../../net/protocol/pop/extra-info.ts'
import { defaultSubscriptionGroup } from '../../net/protocol/subscription-group.ts'
import { createTopic, texts } from '../helpers/popping.ts'
import { startAgena } from './agena-peers.ts'
import { brokerName, type Cluster } from './cluster.ts'
import { JavaToolbox, type ListenerRule, type ReceivedMessage } from './java-toolbox.ts'
import { describeAgenaAlone, makeScratch, type Scratch } from './lane.ts'
import { Security, securedOptions } from './security.ts'
import { CONSUME_TIMEOUT_MS } from './suite.ts'
import { waitFor } from './wait-for.ts'

/** Invisible time of Java's pops, and delay of its first retry, in milliseconds. */
const INVISIBLE_MS = 60_000
const RETRY_MS = 10_000

let scratch: Scratch
let security: Security
let cluster: Cluster
let toolbox: JavaToolbox
let producer: Producer

describeAgenaAlone("Java's push consumer in POP mode", () => {
  beforeAll(async () => {
    scratch = await makeScratch('pop')
    security = await Security.open()
    const starting = startAgena({ scratch: scratch.path, settings: security.brokerSettings })
    const properties = { ...security.javaProperties, 'tls.enable': 'true' }
    toolbox = await JavaToolbox.start(join(scratch.path, 'toolbox'), properties)
    cluster = await starting
    const options = { nameServers: [cluster.nameServer], sendTimeoutMs: CONSUME_TIMEOUT_MS }
    producer = await Producer.start({ ...options, ...securedOptions(security.root), group: 'P' })
  })
  afterAll(async () => {
    await producer?.close()
    await toolbox?.[Symbol.asyncDispose]()
    await cluster?.kill()
    await security[Symbol.asyncDispose]()
    await scratch[Symbol.asyncDispose]()
  })

  test.concurrent('acknowledges a success, and gets a failure again', async ({ expect }) => {
    const topic = await openPopped('Orders', 1)
    const bodies = ['fails once', ...texts('order', 40), '订单 and more '.repeat(1_000)]
    for (const body of bodies) await producer.send({ topic, body, tags: '已付', keys: 'key' })
    const consumer = await startConsumer(topic, [{ body: 'fails', times: 1, answer: 'later' }])
    const received = await receivedBy(consumer, bodies.length + 1)
    expect(received.map(({ body }) => body).sort()).toEqual([...bodies, 'fails once'].sort())
    for (const { properties, queueId, queueOffset, reconsumeTimes } of received) {
      const place = { brokerName, queueId, queueOffset, retryKind: reconsumeTimes }
      const info = decodeExtraInfo(properties['POP_CK']!)
      expect(info).toMatchObject({ ...place, invisibleMs: INVISIBLE_MS })
    }
    const [first, retry] = received.filter(({ body }) => body === 'fails once')
    expect(retry).toMatchObject({ topic, msgId: first!.msgId, tags: '已付', keys: 'key' })
    expect(retry!.reconsumeTimes).toBe(1)
    expect(retry!.properties['1ST_POP_TIME']).toBe(first!.properties['1ST_POP_TIME'])
    expect(retry!.startMs - first!.startMs).toBeGreaterThanOrEqual(RETRY_MS - 1_000)
    await waitFor('no lag', async () => {
      const progress = await security.admin(cluster).groups.progress(groupOf(topic))
      return progress.queues.length > 0 && progress.lag === 0
    })
    await toolbox.stopConsumer(consumer)
  })

  test.concurrent('members share one queue, and go on when one leaves', async ({ expect }) => {
    const topic = await openPopped('Jobs', 1)
    const members: string[] = []
    for (let count = 0; count < 3; count += 1) {
      members.push(await startConsumer(topic, [{ holdMs: 20 }]))
    }
    const sent: string[] = []
    const sendMore = async (): Promise<void> => {
      for (const body of texts(`job ${sent.length}`, 40)) {
        await producer.send({ topic, body })
        sent.push(body)
      }
    }
    const shares = (): Promise<(readonly ReceivedMessage[])[]> =>
      Promise.all(members.map((member) => receivedBy(member, 0)))
    await waitFor('a share for each member', async () => {
      await sendMore()
      return (await shares()).every((share) => share.length > 0)
    })
    await waitFor('all jobs', async () => (await shares()).flat().length >= sent.length)
    const ofLeaver = await receivedBy(members[0]!, 0)
    await toolbox.stopConsumer(members.shift()!)
    // A pop that waits on a closing connection would keep its messages for the invisible time.
    await waitFor('the end of its connection', async () => {
      const group = await security.admin(cluster).groups.connections(groupOf(topic))
      return group?.connectionSet.length === members.length
    })
    await sendMore()
    const all = async (): Promise<string[]> =>
      [...ofLeaver, ...(await shares()).flat()].map(({ body }) => body)
    await waitFor('later jobs', async () => new Set(await all()).size === sent.length, 120_000)
    expect([...new Set(await all())].sort()).toEqual(sent.sort())
    for (const member of members) await toolbox.stopConsumer(member)
  })
})

function groupOf(topic: string): string {
  return `readers-of-${topic}`
}

/** Creates a topic, a group that pops it, and a user with the name of the group. */
async function openPopped(topic: string, queueCount: number): Promise<string> {
  const admin = security.admin(cluster)
  const { broker, nameServer } = cluster
  const group = groupOf(topic)
  await createTopic(admin, broker, topic, queueCount)
  const { attributes: _, ...settings } = defaultSubscriptionGroup(group)
  await admin.groups.save(broker, settings)
  const user = { username: group, password: 'secret', userType: 'Normal', userStatus: 'enable' }
  await admin.access.createUser(broker, user)
  const entries = [`Topic:${topic}`, `Group:${group}`].map((resource) => {
    return { resource, actions: ['Sub'], sourceIps: undefined, decision: 'Allow' }
  })
  const policies = [{ policyType: 'Custom', entries }]
  await admin.access.createAcl(broker, { subject: `User:${group}`, policies })
  const words = ['-n', nameServer, '-b', broker, '-t', topic, '-g', group, '-m', 'POP']
  const { stderr, stdout } = await toolbox.adminAs(security.root, 'setConsumeMode', ...words)
  if (!stdout.includes('success')) throw new Error(`the mode is not set: ${stdout}${stderr}`)
  return topic
}

async function startConsumer(topic: string, rules: readonly ListenerRule[]): Promise<string> {
  const group = groupOf(topic)
  const user = { accessKey: group, secretKey: 'secret' }
  const subscription = { nameServer: cluster.nameServer, group, topic, expression: '*' }
  const request = { ...subscription, ...user, rules, brokerRebalance: true }
  const { consumer, failure } = await toolbox.startConsumer(request)
  if (consumer === undefined) throw new Error(`the consumer was refused: ${failure}`)
  return consumer
}

function receivedBy(consumer: string, count: number): Promise<readonly ReceivedMessage[]> {
  return toolbox.awaitMessages(consumer, { count, timeoutMs: CONSUME_TIMEOUT_MS, quietMs: 0 })
}
