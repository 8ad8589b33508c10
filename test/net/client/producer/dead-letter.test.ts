/** Goal: no dead letter goes to the retries of a lite group, which nobody reads. */
import { performance } from 'node:perf_hooks'
import { expect, onTestFinished, test, vi } from 'vitest'
import { PropertyName } from '../../../../engine/format/message-const.ts'
import type { ReceivedMessage } from '../../../../net/client/message/message.ts'
import { DeadLetterSender } from '../../../../net/client/producer/dead-letter.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { LITE_PARENT_ATTRIBUTE } from '../../../../net/protocol/subscription-group.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { FakeCluster, storedAnswer } from '../../../helpers/fake-cluster.ts'

const LETTER = {
  topic: '%DLQ%audit',
  body: Buffer.from('hello'),
  flag: 0,
  messageId: 'AB',
  properties: new Map([[PropertyName.LITE_TOPIC as string, 'chat-1']]),
  queue: { topic: 'Letters', brokerName: 'a', queueId: 0 },
} as unknown as ReceivedMessage
const REJECTION = { code: 'CLIENT_OPTION_INVALID', message: expect.stringContaining('--to-topic') }

test("a group's settings count for 10 s, and only for that group", async () => {
  await using cluster = await FakeCluster.start('a')
  const broker = cluster.brokers[0]!
  for (const topic of ['Letters', '%RETRY%audit']) cluster.setTopic(topic, [{ broker, count: 1 }])
  const liteGroups = new Set(['chats'])
  broker.on(RequestCode.SEND_MESSAGE_V2, (request) => storedAnswer(request))
  broker.on(RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG, (request) => {
    const groupName = request.extFields.get('group')!
    const attributes = liteGroups.has(groupName) ? { [LITE_PARENT_ATTRIBUTE]: 'Chats' } : {}
    const body = Buffer.from(JSON.stringify({ attributes, groupName }))
    return createResponse(request, 0, { body })
  })
  const startMs = Math.ceil(performance.now())
  const clock = vi.spyOn(performance, 'now').mockReturnValue(startMs)
  onTestFinished(() => clock.mockRestore())
  await using sender = new DeadLetterSender({ nameServers: [cluster.nameServer.address] })
  const resend = (group: string) => sender.send(LETTER, group, false)

  await resend('audit')
  clock.mockReturnValue(startMs + 9_999)
  await resend('audit')
  expect(broker.requestsOf(RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG)).toHaveLength(1)
  await expect(resend('chats')).rejects.toMatchObject(REJECTION)
  await expect(resend('chats')).rejects.toMatchObject(REJECTION)

  liteGroups.add('audit')
  clock.mockReturnValue(startMs + 10_000)
  await expect(resend('audit')).rejects.toMatchObject(REJECTION)
  expect(broker.requestsOf(RequestCode.SEND_MESSAGE_V2)).toHaveLength(2)
})
