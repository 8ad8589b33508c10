/**
 * Goal: values from an application are used, or refused by name, but never silently ignored.
 * Method: the same values as every kind of record and list, and as other objects.
 */
import { beforeEach, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { propertiesFromString } from '../../../../engine/format/properties-codec.ts'
import {
  allocateByMachineRoom,
  LitePullConsumer,
  type Message,
  Producer,
  PushConsumer,
  type PushConsumerOptions,
  type SendableMessage,
  SimpleConsumer,
} from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { FakePeer } from '../../../helpers/fake-cluster.ts'
import { storedAnswer } from '../../../helpers/fake-cluster.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { ProducerPlace } from '../producer/producer-place.ts'

const place = new ProducerPlace(['broker-a'])
let broker: FakePeer

beforeEach(() => {
  broker = place.cluster.brokers[0]!
  place.cluster.setTopic('T', [{ broker, count: 1 }])
  broker.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
})

/** The application's properties of the last message that was sent. */
function sentProperties(): Record<string, string> {
  const request = broker.requestsOf(RequestCode.SEND_MESSAGE_V2).at(-1)!
  // By its short name.
  const {
    UNIQ_KEY: _,
    WAIT: __,
    ...own
  } = Object.fromEntries(propertiesFromString(request.extFields.get('i')!))
  return own
}

class Region {
  readonly region = 'north'
}

test.each<[string, () => unknown]>([
  ['a record', () => ({ region: 'north' })],
  ['an object of a class', () => new Region()],
  ['a Map', () => new Map([['region', 'north']])],
  ['the entries of a Map', () => new Map([['region', 'north']]).entries()],
])('properties can be given as %s', async (_, properties) => {
  const producer = await place.start()
  await producer.send({ topic: 'T', body: 'x', properties: properties() as never })
  expect(sentProperties()).toEqual({ region: 'north' })
})

test.each<[string, unknown]>([
  ['a Set', new Set(['north'])],
  ['a list', ['north']],
  ['a number', 5],
  ['text', 'region=north'],
  ['null', null],
  ['a promise', Promise.resolve({ region: 'north' })],
  ['a record of numbers', { region: 5 }],
  ['a record of undefined', { region: undefined }],
  ['a Map with a name of RocketMQ', new Map([['DELAY', '3']])],
  ['a record with an id', { UNIQ_KEY: 'mine' }],
])('properties that are %s are refused', async (_, properties) => {
  const producer = await place.start()
  const failure = producer.send({ topic: 'T', body: 'x', properties: properties as never })
  await expect(failure).rejects.toMatchObject({ code: 'CLIENT_MESSAGE_ILLEGAL' })
})

test.each<[string, Partial<Record<keyof Message, unknown>>, Record<string, string>]>([
  ['keys of a Set', { keys: new Set(['a', 'b']) }, { KEYS: 'a b' }],
  ['keys of an iterator', { keys: ['a', 'b'].values() }, { KEYS: 'a b' }],
  ['no tags', { tags: undefined }, {}],
])('%s are sent', async (_, fields, properties) => {
  const producer = await place.start()
  await producer.send({ topic: 'T', body: 'x', ...fields } as Message)
  expect(sentProperties()).toEqual(properties)
})

test.each([
  ['a number as keys', { keys: 17 }],
  ['a number among the keys', { keys: [17] }],
  ['a list of tags', { tags: ['a', 'b'] }],
  ['a number as tags', { tags: 17 }],
])('%s is refused', async (_, fields) => {
  const producer = await place.start()
  const failure = producer.send({ topic: 'T', body: 'x', ...fields } as never)
  await expect(failure).rejects.toMatchObject({ code: 'CLIENT_MESSAGE_ILLEGAL' })
})

test.each<[string, unknown]>([
  ['a number, as in Java', 3_000],
  ['a function', () => undefined],
  ['a Map', new Map([['timeoutMs', 5]])],
  ['null', null],
  ['a record with a time that is text', { timeoutMs: '5' }],
  ['a selector without a queue', { selector: () => undefined }],
  ['a selector of an index', { selector: () => 0 }],
])('options of a send that are %s are refused', async (_, options) => {
  const producer = await place.start()
  const failure = producer.send({ topic: 'T', body: 'x' }, options as never)
  await expect(failure).rejects.toMatchObject({ code: 'CLIENT_OPTION_INVALID' })
  expect(broker.requestsOf(RequestCode.SEND_MESSAGE_V2)).toEqual([])
})

test.each<[string, unknown]>([
  ['a list', ['T']],
  ['text', 'T'],
  ['a Set', new Set(['T'])],
  ['a number', 5],
])('subscriptions that are %s are refused', async (_, subscriptions) => {
  const nameServers = [place.cluster.nameServer.address]
  const options = { nameServers, group: 'g', subscriptions, onMessage: async () => 'success' }
  const starts = [
    PushConsumer.start(options as PushConsumerOptions),
    LitePullConsumer.start(options as PushConsumerOptions),
  ]
  for (const start of starts) {
    await expect(start).rejects.toMatchObject({ code: 'CLIENT_OPTION_INVALID' })
  }
})

test.each<[string, object]>([
  ['text for a list', { nameServers: '127.0.0.1:9876' }],
  ['a Map for all options', new Map()],
  ['a function for a hook', { sendHooks: [() => undefined] }],
  ['a hook without a function', { sendHooks: [{ name: 'x', before: 5 }] }],
  ['text for a switch', { autoBatch: 'false' }],
])('%s is refused at start', async (_, options) => {
  const given = { nameServers: ['127.0.0.1:1'], group: 'g' }
  const all = options instanceof Map ? options : { ...given, ...options }
  await expect(Producer.start(all as never)).rejects.toMatchObject({
    code: 'CLIENT_OPTION_INVALID',
  })
})

test('invalid arguments of poll, seek and queries are refused', async () => {
  const producer = await place.start()
  await using consumer = await LitePullConsumer.start({
    nameServers: [place.cluster.nameServer.address],
    group: 'g',
  })
  const queue = { topic: 'T', brokerName: 'broker-a', queueId: 0 }
  const refused = [
    consumer.poll(1_000 as never),
    consumer.assign(queue as never),
    producer.queryMessages('T', 'k', 5 as never),
  ]
  for (const call of refused) {
    await expect(call).rejects.toMatchObject({ code: 'CLIENT_OPTION_INVALID' })
  }
})

test('options and queues can be a Set', async () => {
  const nameServers = new Set([place.cluster.nameServer.address]) as never
  const producer = await place.start({ nameServers, retryResponseCodes: new Set([1]) as never })
  await expect(producer.send({ topic: 'T', body: 'x' })).resolves.toMatchObject({ queueOffset: 7 })
  expect(() => allocateByMachineRoom('room' as never)).toThrow('expected a list')
})

test.each([{ useTLS: true }, { tls: { caFile: 'x' } }, { enableSsl: 'yes' }])(
  'a client that should use TLS does not send without it: %j',
  async (asked) => {
    await expect(place.start(asked as never)).rejects.toMatchObject({
      code: 'CLIENT_OPTION_INVALID',
      message: expect.stringMatching(/write tls: true|tls has no option caFile/),
    })
    const off = Object.fromEntries(Object.keys(asked).map((name) => [name, false]))
    await place.start({ ...off, logger: silentLogger })
  },
)

test('unknown fields are logged by name, once', async () => {
  const lines: string[] = []
  const warn = vi.spyOn(console, 'warn').mockImplementation((line: string) => {
    lines.push(line)
  })
  const producer = await place.start({ sendTimeout: 5_000, subscriptions: {} } as never)
  const message = { topic: 'T', body: 'x', tag: 'a' }
  for (let count = 0; count < 3; count += 1) {
    await producer.send(message, { timeout: 5_000 } as never)
  }
  warn.mockRestore()
  expect(lines).toEqual([
    'agena: unknown option sendTimeout: it has no effect',
    'agena: messages have no field tag: it is not sent and has no effect',
    'agena: the options of a send have no field timeout: it is not sent and has no effect',
  ])
})

test.each(['dealyMs', 'deliveryAt', 'priorty', 'shardKey'])('%s is an error', async (name) => {
  const producer = await place.start({})
  const sent = producer.send({ topic: 'T', body: 'x', [name]: 1 })
  await expect(sent).rejects.toThrow(`its field ${name} would be ignored`)
})

test('a misspelt option that changes the delivery is an error', async () => {
  await expect(place.start({ nameSpace: 'a' } as never)).rejects.toThrow('did you mean namespace?')
})

test('a received message can be sent again with its own properties', async () => {
  await using running = await RunningStandalone.start()
  const options = { nameServers: [running.server.nameServerAddress], group: 'relay' }
  await using producer = await Producer.start(options)
  const content = { body: 'x', tags: 't', keys: ['k1', 'k2'], flag: 3, priority: 1 }
  await producer.send({ topic: 'In', ...content, properties: { region: 'north' } })
  const received = await firstOf('In', options)
  const ways: readonly SendableMessage[] = [
    { ...received, topic: 'Out' },
    { topic: 'Out', body: received.body, flag: 3, properties: received.properties },
    {
      topic: 'Out',
      body: received.body,
      flag: 3,
      properties: Object.fromEntries(received.properties),
    },
  ]
  for (const way of ways) {
    const { messageId, offsetMessageId } = await producer.send(way)
    const passedOn = await producer.viewMessage('Out', offsetMessageId)
    expect(passedOn).toMatchObject({ tags: 't', keys: ['k1', 'k2'], flag: 3 })
    expect(passedOn!.body.toString()).toBe('x')
    expect(passedOn!.properties.get('region')).toBe('north')
    // A new message, with the properties of a first send.
    expect(messageId).not.toBe(received.messageId)
    expect([...passedOn!.properties.keys()].sort()).toEqual([...received.properties.keys()].sort())
  }
  const [batch] = await producer.sendBatch([{ topic: 'In', body: 'y', tags: 't' }])
  const ofBatch = await producer.viewMessage('In', batch!.offsetMessageIds[0]!)
  const again = await producer.send({ ...ofBatch!, topic: 'Out' })
  expect((await producer.viewMessage('Out', again.offsetMessageId))!.tags).toBe('t')
  // A batch has no priorities.
  const [relayed] = await producer.sendBatch([{ ...received, topic: 'Out' }])
  expect(await producer.viewMessage('Out', relayed!.offsetMessageIds[0]!)).toMatchObject({
    tags: 't',
  })
  const renamed = { ...received, topic: 'Out', tags: 'new', keys: [] }
  const { offsetMessageId } = await producer.send(renamed)
  const changed = await producer.viewMessage('Out', offsetMessageId)
  expect(changed).toMatchObject({ tags: 'new', keys: [] })
})

async function firstOf(topic: string, options: { nameServers: string[]; group: string }) {
  await using consumer = await LitePullConsumer.start({
    ...options,
    subscriptions: new Map([[topic, '*']]) as never,
    consumeFrom: 'first',
  })
  for await (const message of consumer) return message
  throw new Error('the consumer was closed')
}

test.each([
  [{ delay: 5_000 }, {}, 'CLIENT_MESSAGE_ILLEGAL'],
  [{ delayTimeLevel: 3 }, {}, 'CLIENT_MESSAGE_ILLEGAL'],
  [{ shardingKey: 'k' }, {}, 'CLIENT_MESSAGE_ILLEGAL'],
  [{ priority: 1, delayMs: 1 }, {}, 'CLIENT_MESSAGE_ILLEGAL'],
  [{ priority: 1 }, { shardingKey: 'k' }, 'CLIENT_MESSAGE_ILLEGAL'],
  [{}, { delayMs: 5_000 }, 'CLIENT_OPTION_INVALID'],
])('a field that changes delivery is never ignored: %j, %j', async (fields, options, code) => {
  const producer = await place.start({ logger: silentLogger })
  const sending = producer.send({ topic: 'T', body: 'x', ...fields }, options as never)
  await expect(sending).rejects.toMatchObject({ code })
})

test.each([
  [LitePullConsumer, { consumeMode: 'orderly' }],
  [LitePullConsumer, { parentTopic: 'Chats' }],
  [SimpleConsumer, { reconsumeTimesMax: 3 }],
  [SimpleConsumer, { onMessage: String }],
  [PushConsumer, { autoCommit: false, onMessage: String }],
])('a consumer rejects an option of another kind that changes delivery: %#', async (kind, own) => {
  const options = { nameServers: [place.cluster.nameServer.address], group: 'g', ...own }
  await expect(kind.start(options as never)).rejects.toThrow('would ignore it')
})
