/** Goal: programs cannot tell a message whose properties are not decoded yet from plain data. */
import { inspect, isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { copyMessage, type ReceivedMessage } from '../../../../net/client/index.ts'
import { decodePulled, decodeRecords } from '../../../../net/client/message/pulled-messages.ts'
import { FakePeer } from '../../../helpers/fake-cluster.ts'
import { FakeMessageBroker } from '../../../helpers/fake-message-broker.ts'

const properties = { TAGS: '已发货', KEYS: 'a b', UNIQ_KEY: '7F01', city: 'São Paulo' }
const QUEUE = { topic: 'T', brokerName: 'a', queueId: 0 }
const broker = new FakeMessageBroker(new FakePeer('a'))
broker.append('T', 0, { body: 'hello', properties })
const record = broker.recordOf('T', 0, 0)

async function pull(count: number) {
  const body = Buffer.alloc(count * record.length, record)
  return (await decodePulled(body, QUEUE)).messages
}

const isLazy = (message: ReceivedMessage): boolean =>
  'get' in Object.getOwnPropertyDescriptor(message, 'properties')!

const USES: Record<string, (message: ReceivedMessage) => unknown> = {
  itself: (message) => message,
  spread: (message) => ({ ...message }),
  entries: Object.entries,
  json: JSON.stringify,
  inspect: (message) => [inspect(message), inspect([[message]]), inspect([[[message]]])],
  'inspect when frozen': (message) => inspect(Object.freeze(message)),
  'inspect a cycle': (message) => inspect(Object.assign(message, { message }), { depth: null }),
  clone: (message) => structuredClone(message).properties,
  copy: copyMessage,
  identity: (message) => Object.is(message.properties, message.properties),
  frozen: (message) => Object.freeze(message).properties,
  assigned: (message) => Object.assign(message, { properties: new Map([['a', 'b']]) }),
  'new body': (message) => Object.assign(message, { body: Buffer.alloc(1) }).properties,
  proxy: (message) => new Proxy(message, {}).properties,
  heir: (message) => Object.create(message, { body: { value: 'text' } }).properties,
  'assigned to an heir': (message) => [
    Object.assign(Object.create(message), { properties: 1 }).properties,
    message.properties,
  ],
  descriptors: (message) =>
    Object.create(null, Object.getOwnPropertyDescriptors(message)).properties,
}

test.each(Object.entries(USES))('is like a decoded message: %s', async (_, use) => {
  const lazy = (await pull(2))[0]!.message
  const eager = (await decodeRecords(record, 'a'))[0]!.message
  expect([isLazy(lazy), isLazy(eager)]).toEqual([true, false])
  const [actual, expected] = [use(lazy), use(eager)]
  expect(actual).toStrictEqual(expected)
  expect(isDeepStrictEqual(actual, expected)).toBe(true)
})

test('after one access, the rest of a pull is decoded at once', async () => {
  const [first, second] = await pull(2)
  expect(first!.message.properties.get('city')).toBe(properties.city)
  expect(isLazy(second!.message)).toBe(false)
})

test('a single message keeps its properties when its buffer is transferred', async () => {
  const { message } = (await pull(1))[0]!
  structuredClone(message.body, { transfer: [message.body.buffer as ArrayBuffer] })
  expect(message.properties.get('city')).toBe(properties.city)
})
