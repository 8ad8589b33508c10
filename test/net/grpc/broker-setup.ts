/** Prepares and inspects a broker over the remoting protocol. */
import { expect } from 'vitest'
import { messagesIn, type StoredMessage } from '../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import type { Fields } from '../../helpers/request-of.ts'
import { newName, pullFields, type RunningStandalone } from '../../helpers/running-standalone.ts'
import { whenBuilt } from '../../helpers/until.ts'

type Asked = Pick<RunningStandalone, 'ask'>

export async function createTopic(broker: Asked, type: string, more: Fields = {}): Promise<string> {
  const topic = newName()
  const queues = { readQueueNums: 4, writeQueueNums: 4, perm: 6, order: false }
  const rest = { defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG' }
  const fields = { topic, ...queues, ...rest, attributes: `+message.type=${type}`, ...more }
  expect(await broker.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, fields)).toMatchObject({ code: 0 })
  return String(fields.topic)
}

export async function createGroup(broker: Asked, config: object): Promise<string> {
  const groupName = newName('G')
  const body = Buffer.from(JSON.stringify({ groupName, ...config }))
  const response = await broker.ask(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body)
  expect(response.code).toBe(0)
  return groupName
}

export async function storedIn(
  broker: RunningStandalone,
  topic: string,
  queueId = 0,
): Promise<StoredMessage[]> {
  await whenBuilt(broker.server.broker.store)
  const { body } = await broker.ask(RequestCode.PULL_MESSAGE, pullFields(topic, { queueId }))
  return [...messagesIn(body)]
}
