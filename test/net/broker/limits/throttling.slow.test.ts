/**
 * Goal: rate limits hold for every way to send and to consume, and touch nothing else.
 * Method: least-privileged users. A limit of one byte per second lets one message pass, and then
 * blocks for minutes, however fast or slow the machine is.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { encodeBatch } from '../../../../engine/format/batch-format.ts'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { Limiter } from '../../../../net/broker/limits/limiter.ts'
import { OnewayQueues } from '../../../../net/broker/send/oneway-queues.ts'
import { SendOperation } from '../../../../net/broker/send/send-operation.ts'
import { AdminClient, type RateLimit } from '../../../../net/client/admin/index.ts'
import { Producer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { signRequest } from '../../../../net/protocol/request-signature.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { ackFields, popFields, poppedIn } from '../../../helpers/pop-requests.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import { newName, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { ROOT, SecuredBroker } from '../../../helpers/secured-broker.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'
import { RunningShards } from '../../cli/shards/running-shards.ts'
import { GrpcClient, messageOf, receiveRequest, responsesOf } from '../../grpc/grpc-client.ts'
import { samplesOf } from '../../metrics/samples.ts'
import { Trio } from '../role/group-requests.ts'

const { SUCCESS, SYSTEM_BUSY } = ResponseCode
const TYPES = ['Topic', 'Group', 'User'] as const
const LONG_POLL = { sysFlag: 6, suspendTimeoutMillis: 15_000 }
type Tenant = Awaited<ReturnType<typeof newTenant>>

let broker: SecuredBroker
let admin: AdminClient
let address: string

beforeAll(async () => {
  broker = await SecuredBroker.start()
  address = broker.running.server.brokerAddress
  admin = new AdminClient({ nameServers: [nameServer()], credentials: ROOT })
})

afterAll(async () => {
  await admin.close()
  await broker[Symbol.asyncDispose]()
})

function nameServer(): string {
  return broker.running.server.nameServerAddress
}

/** A user with a topic and a group of its own name, and all permissions on them. */
async function newTenant() {
  const name = newName('tenant')
  await broker.root.createTopic(name)
  const client = await broker.user(name, `Allow All Topic:${name}*`, `Allow All Group:${name}*`)
  const send = (body: string, more?: Fields) => client.send(name, body, { a: name, ...more })
  const pull = (more?: Fields) => client.pull(name, { consumerGroup: name, ...more })
  const pop = (more?: Fields) => client.ask(RequestCode.POP_MESSAGE, popFields(name, name, more))
  return { name, client, credentials: client.credentials!, send, pull, pop }
}

async function limit(resource: string, direction: RateLimit['direction'], rates?: object) {
  await admin.rateLimits.save(address, { resource, direction, ...(rates ?? { bytesPerSecond: 1 }) })
  const status = async () =>
    (await admin.rateLimits.list(address)).find((one) => one.resource === resource)!
  const whenDelayed = (count: number) => until(async () => (await status()).delayedCount >= count)
  const lift = () => admin.rateLimits.delete(address, { resource, direction })
  return { status, whenDelayed, lift }
}

async function fill({ send }: Tenant, count: number): Promise<void> {
  for (let at = 0; at < count; at += 1) await send(String(at))
  await whenBuilt(broker.running.server.broker.store)
}

function storedCount(topic: string): number {
  return broker.running.server.broker.store.maxQueueOffset(topic, 0)
}

function bodiesIn({ body }: RemotingCommand): string[] {
  return Array.from(messagesIn(body), (message) => message.body.toString())
}

function properties(more: Record<string, string> = {}): Fields {
  const all = new Map(Object.entries({ UNIQ_KEY: newName('KEY'), ...more }))
  return { i: encodeProperties(all).toString() }
}

function grpcOf({ credentials }: Tenant): GrpcClient {
  const options = { credentials, clientId: newName('client'), tls: { rejectUnauthorized: false } }
  return new GrpcClient(broker.running.server.grpcAddress, options)
}

async function fastPathSends(): Promise<number> {
  const { body } = await broker.root.demand(RequestCode.GET_BROKER_RUNTIME_INFO, {})
  return Number(JSON.parse(body.toString()).table.fastPathSends)
}

async function fastCountOf({ send }: Tenant, body: string): Promise<number> {
  const before = await fastPathSends()
  expect(await send(body, properties())).toMatchObject({ code: SUCCESS })
  return (await fastPathSends()) - before
}

test.each(TYPES)('only the sends beyond the limit of a %s leave the fast path', async (type) => {
  const [tenant, neighbor] = [await newTenant(), await newTenant()]
  const large = 'x'.repeat(6000)
  const { lift } = await limit(`${type}:${tenant.name}`, 'send', { bytesPerSecond: 10_000 })
  expect(await fastCountOf(tenant, large)).toBe(1)
  expect([await fastCountOf(tenant, large), await fastCountOf(neighbor, large)]).toEqual([0, 1])
  await lift()
  expect(await fastCountOf(tenant, large + large)).toBe(1)
})

test('both paths charge all limits of a send, and each message once', async () => {
  const tenant = await newTenant()
  const { name, client, send } = tenant
  using charges = vi.spyOn(Limiter.prototype, 'charge')
  for (const type of TYPES) {
    await limit(`${type}:${name}`, 'send', { messagesPerSecond: type === 'Group' ? 20 : 1000 })
  }
  const batch = encodeBatch(
    Array.from({ length: 9 }, () => ({ flag: 0, body: Buffer.from('x'), properties: new Map() })),
  )
  const fields = sendFields(name, { a: name })
  const before = await fastPathSends()
  await Promise.all([
    send('plain', properties()),
    ...[1, 2, 3].map(() => client.invoke(requestOf(RequestCode.SEND_BATCH_MESSAGE, fields, batch))),
  ])
  // A limiter that has been idle in between is full again.
  expect((await fastPathSends()) - before).toBeGreaterThanOrEqual(3)
  await whenBuilt(broker.running.server.broker.store)
  const { body } = await tenant.pull()
  const totals = [...new Set(charges.mock.contexts as Limiter[])]
    .filter(({ limit: { resource } }) => resource.endsWith(name))
    .map(({ messageCount, byteCount }) => [messageCount, byteCount])
  expect(totals).toEqual(TYPES.map(() => [28, body.length]))
})

describe.concurrent('sending', () => {
  test.each(TYPES)('a %s in debt is rejected, with any kind of send', async (type) => {
    const { name, client, send } = await newTenant()
    const { status } = await limit(`${type}:${name}`, 'send')
    expect(await send('larger than the rate', properties())).toMatchObject({ code: SUCCESS })
    const batch = encodeBatch([{ flag: 0, body: Buffer.from('x'), properties: new Map() }])
    const responses = await Promise.all([
      send('plain', properties()),
      send('slow path'),
      send('delayed', properties({ DELAY: '1' })),
      send('timed', properties({ TIMER_DELAY_SEC: '5' })),
      send('half', { ...properties({ TRAN_MSG: 'true', PGROUP: name }), f: 4 }),
      client.invoke(
        requestOf(RequestCode.SEND_BATCH_MESSAGE, sendFields(name, { a: name }), batch),
      ),
    ])
    const remark = `[RATE_LIMITED] ${type}:${name} may send 1 bytes per second`
    for (const response of responses) expect(response).toMatchObject({ code: SYSTEM_BUSY, remark })
    expect(await status()).toMatchObject({ delayedCount: 1, rejectedCount: 6 })
    expect(storedCount(name)).toBe(1)
    expect(await client.send(`%RETRY%${name}`, 'failed', { a: name })).toMatchObject({ code: 0 })
  })

  test('a batch counts each of its messages', async () => {
    const { name, client, send } = await newTenant()
    await limit(`Topic:${name}`, 'send', { messagesPerSecond: 1 })
    const message = { flag: 0, body: Buffer.from('x'), properties: new Map() }
    const batch = encodeBatch(Array.from({ length: 100 }, () => message))
    const request = requestOf(RequestCode.SEND_BATCH_MESSAGE, sendFields(name), batch)
    expect(await client.invoke(request)).toMatchObject({ code: SUCCESS })
    expect(await send('x')).toMatchObject({ code: SYSTEM_BUSY })
  })

  test('a sender that awaits each response is slowed down, and never rejected', async () => {
    const { name, send } = await newTenant()
    await limit(`Topic:${name}`, 'send', { messagesPerSecond: 20 })
    const startMs = performance.now()
    for (let count = 1; count <= 40; count += 1) {
      expect(await send('x', properties())).toMatchObject({ code: SUCCESS })
      expect(count).toBeLessThanOrEqual(21 + (performance.now() - startMs) / 50)
    }
  })

  test('other requests of the connection overtake a delayed response', async () => {
    const { name, client, send } = await newTenant()
    await broker.root.createTopic(`${name}-free`)
    await limit(`Topic:${name}`, 'send')
    const order: string[] = []
    await Promise.all([
      send('stored').then(() => order.push('limited')),
      send('rejected').then(() => order.push('limited')),
      client.pull(`${name}-free`, { consumerGroup: name }).then(() => order.push('free')),
    ])
    expect(order).toEqual(['free', 'limited', 'limited'])
  })

  test('gRPC gets TOO_MANY_REQUESTS, for a whole request', async () => {
    const tenant = await newTenant()
    await limit(`User:${tenant.name}`, 'send')
    using client = grpcOf(tenant)
    const messages = [messageOf(tenant.name, 'a'), messageOf(tenant.name, 'b')]
    const sendBoth = async () => (await client.ask('SendMessage', { messages })).status.code
    expect([await sendBoth(), await sendBoth()]).toEqual(['OK', 'TOO_MANY_REQUESTS'])
    expect(storedCount(tenant.name)).toBe(2)
  })

  test.each(['any', 'chosen'])('our producer repeats a rejected send to %s queue', async (how) => {
    const { name: topic, credentials, send } = await newTenant()
    const { status, lift } = await limit(`Topic:${topic}`, 'send')
    await send('first')
    const options = { nameServers: [nameServer()], credentials, sendTimeoutMs: 20_000 }
    await using producer = await Producer.start({ ...options, group: topic })
    const queue = { topic, brokerName: broker.running.server.broker.config.brokerName, queueId: 0 }
    const sent = producer.send({ topic, body: 'x' }, how === 'any' ? {} : { queue })
    await until(async () => (await status()).rejectedCount > 3)
    await lift()
    expect(await sent).toMatchObject({ status: 'SEND_OK', queueOffset: 1 })
  })

  test('a limit outlasts its topic and its user', async () => {
    const { name, client, send } = await newTenant()
    const limits = [await limit(`Topic:${name}`, 'send'), await limit(`User:${name}`, 'send')]
    await send('first')
    await client.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: name })
    await client.createTopic(name)
    await broker.root.demand(RequestCode.AUTH_DELETE_USER, { username: name })
    await broker.user(name, `Allow Pub Topic:${name}`)
    for (const { lift } of limits) {
      expect(await send('x')).toMatchObject({ code: SYSTEM_BUSY })
      await lift()
    }
    expect(await send('x')).toMatchObject({ code: SUCCESS })
  })
})

describe('one-way sends', () => {
  async function sendAll({ name, credentials }: Tenant, client: RemotingClient, bodies: string[]) {
    for (const body of bodies) {
      const fields = sendFields(name, properties())
      const request = requestOf(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from(body))
      signRequest(request, credentials)
      await client.invokeOneway(address, request)
    }
  }

  test('wait in their order, while their connection is served', async () => {
    const tenant = await newTenant()
    const { whenDelayed, lift } = await limit(`Topic:${tenant.name}`, 'send')
    await using client = new RemotingClient({})
    const bodies = Array.from({ length: 30 }, (_, at) => String(at))
    await sendAll(tenant, client, bodies.slice(0, 20))
    await client.invoke(address, requestOf(RequestCode.GET_GRPC_PORT), 10_000)
    await whenDelayed(19)
    expect(storedCount(tenant.name)).toBe(1)
    await Promise.all([lift(), sendAll(tenant, client, bodies.slice(20))])
    await until(() => storedCount(tenant.name) === bodies.length)
    await whenBuilt(broker.running.server.broker.store)
    expect(bodiesIn(await tenant.pull())).toEqual(bodies)
  })

  test('are not overtaken while the log has no room for them', async () => {
    const tenant = await newTenant()
    const { whenDelayed, lift } = await limit(`Topic:${tenant.name}`, 'send')
    await using client = new RemotingClient({})
    await sendAll(tenant, client, ['0', '1'])
    await whenDelayed(1)
    using append = vi.spyOn(SendOperation.prototype, 'append').mockReturnValue('segment')
    await lift()
    using pause = vi.spyOn(OnewayQueues.prototype, 'obstacleOf')
    const sent = tenant.client.send(tenant.name, '2', properties())
    await until(() => pause.mock.calls.length > 0)
    append.mockRestore()
    await sent
    await whenBuilt(broker.running.server.broker.store)
    expect(bodiesIn(await tenant.pull())).toEqual(['0', '1', '2'])
    expect(pause.mock.results[0]).toMatchObject({ value: 'segment' })
  })

  test('pause their connection when their memory is full, and none is lost', async () => {
    const tenant = await newTenant()
    const { whenDelayed, status } = await limit(`Topic:${tenant.name}`, 'send')
    await using client = new RemotingClient({})
    const bodies = Array.from({ length: 40 }, () => 'x'.repeat(512 * 1024))
    const sent = sendAll(tenant, client, bodies)
    await whenDelayed(32)
    expect((await status()).delayedCount).toBe(32)
    await limit(`Topic:${tenant.name}`, 'send', { bytesPerSecond: 8_000_000 })
    await sent
    await until(() => storedCount(tenant.name) === bodies.length)
  })
})

describe.concurrent('consuming', () => {
  test.each(TYPES)('a pull of a %s in debt waits, and still commits', async (type) => {
    const tenant = await newTenant()
    const { name, client, pull } = tenant
    await fill(tenant, 3)
    const { whenDelayed, lift } = await limit(`${type}:${name}`, 'consume')
    expect(bodiesIn(await pull())).toEqual(['0'])
    const waiting = pull({ ...LONG_POLL, queueOffset: 1, sysFlag: 7, commitOffset: 1 })
    await whenDelayed(1)
    const queue = { consumerGroup: name, topic: name, queueId: 0 }
    const { extFields } = await client.demand(RequestCode.QUERY_CONSUMER_OFFSET, queue)
    expect(extFields.get('offset')).toBe('1')
    await lift()
    expect(bodiesIn(await waiting)).toEqual(['1', '2'])
  })

  test('a pull whose wait ends skips nothing, and only a long poll is told so', async () => {
    const tenant = await newTenant()
    await fill(tenant, 2)
    await limit(`Group:${tenant.name}`, 'consume')
    await tenant.pull()
    const [long, short, atEnd] = await Promise.all([
      tenant.pull({ ...LONG_POLL, queueOffset: 1, suspendTimeoutMillis: 1 }),
      tenant.pull({ queueOffset: 1 }),
      tenant.pull({ queueOffset: 2 }),
    ])
    const { FLOW_CONTROL, PULL_NOT_FOUND } = ResponseCode
    expect([long.code, short.code, atEnd.code]).toEqual([
      PULL_NOT_FOUND,
      FLOW_CONTROL,
      PULL_NOT_FOUND,
    ])
    expect(long.extFields.get('nextBeginOffset')).toBe('1')
  })

  test('a pop waits, and acknowledgements do not', async () => {
    const tenant = await newTenant()
    const { name, client, pop } = tenant
    await fill(tenant, 3)
    const { whenDelayed, lift } = await limit(`User:${name}`, 'consume')
    const [first, ...others] = poppedIn(await pop({ pollTime: 15_000 }), name, name)
    expect(others).toEqual([])
    expect(await pop()).toMatchObject({ code: ResponseCode.POLLING_TIMEOUT })
    const waiting = pop({ pollTime: 15_000 })
    await whenDelayed(2)
    await client.demand(RequestCode.ACK_MESSAGE, ackFields(first!))
    await lift()
    expect(bodiesIn(await waiting)).toEqual(['1', '2'])
  })

  test('a gRPC receive waits', async () => {
    const tenant = await newTenant()
    const { name } = tenant
    await fill(tenant, 3)
    const { whenDelayed, lift } = await limit(`User:${name}`, 'consume')
    using client = grpcOf(tenant)
    const receive = async () => {
      const request = receiveRequest(name, name, { longPollingTimeout: { seconds: 15 } })
      const responses = await responsesOf(client.start('ReceiveMessage', request))
      return responses.filter(({ message }) => message).length
    }
    expect(await receive()).toBe(1)
    const waiting = receive()
    await whenDelayed(1)
    await lift()
    expect(await waiting).toBe(2)
  })
})

describe('administration', () => {
  const { UPDATE_RATE_LIMIT, DELETE_RATE_LIMIT, LIST_RATE_LIMITS } = RequestCode
  const VALID = { resource: 'Topic:Orders', direction: 'send', bytesPerSecond: 1 } as const

  test('only a Super user changes limits', async () => {
    const operator = await broker.user(newName('operator'), 'Allow All *')
    for (const code of [UPDATE_RATE_LIMIT, DELETE_RATE_LIMIT]) {
      expect(await operator.ask(code, VALID)).toMatchObject({ code: ResponseCode.NO_PERMISSION })
    }
    await operator.demand(LIST_RATE_LIMITS, {})
  })

  test.each([
    [{ resource: 'Orders' }, 'the resource is Topic:NAME'],
    [{ resource: 'Topic:Orders*' }, 'without wildcards'],
    [{ resource: `User:${'长'.repeat(86)}` }, 'longer than 255 bytes'],
    [{ resource: 'Topic:%RETRY%G' }, 'never limited'],
    [{ direction: 'both' }, 'send or consume'],
    [{ bytesPerSecond: 0 }, 'at least 1'],
    [{ messagesPerSecond: -1 }, 'at least 1'],
  ])('%o is rejected', async (flaw, text) => {
    const flawed = { ...VALID, ...flaw } as RateLimit & Fields
    const remark = expect.stringContaining(text)
    const response = await broker.root.ask(UPDATE_RATE_LIMIT, flawed)
    expect(response).toMatchObject({ code: ResponseCode.INVALID_PARAMETER, remark })
    const error = { code: 'CLIENT_OPTION_INVALID', message: remark }
    await expect(admin.rateLimits.save(address, flawed)).rejects.toMatchObject(error)
  })

  test('the command line sets, lists and deletes a limit, and metrics show it', async () => {
    const { name, send } = await newTenant()
    const env = { AGENA_ACCESS_KEY: ROOT.accessKey, AGENA_SECRET_KEY: ROOT.secretKey }
    const run = (...words: string[]) => callAgena(['admin', ...words, '-n', nameServer()], { env })
    const which = ['-c', 'DefaultCluster', '-r', `Topic:${name}`, '-d', 'send']
    expect(await run('updateRateLimit', ...which, '-m', '500')).toMatchObject({ exitCode: 0 })
    const row = new RegExp(`Topic:${name} +send +0 \\(500\\) +0 \\(none\\) +0 +0\n`)
    expect((await run('listRateLimit')).stdout).toMatch(row)
    await send('x')
    const web = { host: '127.0.0.1', port: 0, routeSets: [] }
    const port = await broker.running.server.broker.serveWeb(web)
    const samples = samplesOf(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text())
    const own = samples.filter(({ labels }) => labels['resource'] === `Topic:${name}`)
    expect(Object.fromEntries(own.map((sample) => [sample.name, sample.value]))).toEqual({
      agena_rate_limit_messages_per_second: 500,
      agena_rate_limit_messages_total: 1,
      agena_rate_limit_bytes_total: expect.any(Number),
      agena_rate_limit_delayed_total: 0,
      agena_rate_limit_rejected_total: 0,
    })
    await run('deleteRateLimit', ...which)
    expect((await run('listRateLimit')).stdout).not.toContain(`Topic:${name} `)
  })

  test('a restart keeps the limits, and the one-way sends that waited', async () => {
    using folder = temporaryFolder('rate-limits')
    const start = () => RunningStandalone.start({}, { dataDirectory: folder.path })
    {
      await using running = await start()
      await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), Buffer.from('x'))
      await running.ask(UPDATE_RATE_LIMIT, VALID)
      for (let count = 0; count < 5; count += 1) {
        const request = requestOf(
          RequestCode.SEND_MESSAGE_V2,
          sendFields('Orders'),
          Buffer.from('x'),
        )
        await running.client.invokeOneway(running.server.brokerAddress, request)
      }
      await running.ask(LIST_RATE_LIMITS, {})
    }
    await using running = await start()
    const { body } = await running.ask(LIST_RATE_LIMITS, {})
    expect(JSON.parse(body.toString())).toMatchObject([VALID])
    expect(running.server.broker.store.maxQueueOffset('Orders', 0)).toBe(6)
  })

  test('shards have the same limits, and one allowance', async () => {
    using folder = temporaryFolder('rate-limits')
    await using shards = await RunningShards.start(folder.path, 2)
    await using client = new RemotingClient({})
    const sendTo = async (shard: number, bytes: number) => {
      const body = Buffer.alloc(bytes)
      const request = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), body)
      return (await client.invoke(shards.brokers[shard]!, request, 20_000)).code
    }
    const which = ['-r', 'Topic:Orders', '-d', 'send']
    await shards.admin('updateTopic', ...shards.at(0), '-t', 'Orders')
    await shards.admin('updateRateLimit', ...shards.at(0), ...which, '--bytes', '1000')
    expect(await sendTo(0, 200_000)).toBe(SUCCESS)
    await until(async () => (await sendTo(1, 1)) === SYSTEM_BUSY)
    await shards.admin('deleteRateLimit', ...shards.at(1), ...which)
    expect(await sendTo(0, 1)).toBe(SUCCESS)
  })

  test('limits and their deletions hold across a failover and a failback', async () => {
    await using trio = await Trio.start()
    const send = async () => {
      const fields = sendFields('Orders', properties())
      return (await trio.ask(trio.master, RequestCode.SEND_MESSAGE_V2, fields, Buffer.from('x')))
        .code
    }
    await trio.send('Orders', 'creates the topic')
    await trio.demand(UPDATE_RATE_LIMIT, VALID, undefined, trio.slaves[0])
    const first = trio.master
    await trio.failOver()
    await trio.send('Orders', 'takes the allowance')
    expect(await send()).toBe(SYSTEM_BUSY)
    await trio.demand(DELETE_RATE_LIMIT, VALID)
    await trio.demand(UPDATE_RATE_LIMIT, { ...VALID, direction: 'consume' })
    await trio.bringBack(first)
    await trio.elect(first)
    const { body } = await trio.demand(LIST_RATE_LIMITS, {})
    expect(JSON.parse(body.toString())).toMatchObject([{ direction: 'consume' }])
    expect([await send(), await send()]).toEqual([SUCCESS, SUCCESS])
  })
})
