/** Goal: a received message is plain data that programs can print, compare, keep and transfer. */
import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { copyMessage, type ReceivedMessage } from '../../../../net/client/index.ts'
import { decodeRecords } from '../../../../net/client/message/pulled-messages.ts'
import { FakePeer } from '../../../helpers/fake-cluster.ts'
import { FakeMessageBroker } from '../../../helpers/fake-message-broker.ts'

const properties = { city: 'São Paulo', toJSON: 'text' }

async function received(): Promise<ReceivedMessage> {
  const broker = new FakeMessageBroker(new FakePeer('broker-a'))
  broker.append('T', 0, { body: 'hello', properties })
  return (await decodeRecords(broker.recordOf('T', 0, 0), 'broker-a'))[0]!.message
}

test('JSON shows the properties, which still equal a plain Map', async () => {
  const message = await received()
  for (const each of [message, { ...message }, copyMessage(message)]) {
    expect(JSON.parse(JSON.stringify(each)).properties).toEqual(properties)
  }
  const made = { ...message, properties: new Map(Object.entries(properties)) }
  expect(isDeepStrictEqual(message, made)).toBe(true)
})

test('a copy has only its own bytes, and its transfer leaves the original intact', async () => {
  const message = await received()
  const copy = copyMessage(message)
  const clone = structuredClone(copy, { transfer: [copy.body.buffer as ArrayBuffer] })
  expect([copy.body.length, clone.body.buffer.byteLength]).toEqual([0, 5])
  expect(isDeepStrictEqual(copyMessage(clone), message)).toBe(true)
  expect(() => copyMessage(undefined as never)).toThrow('only a received message')
})
