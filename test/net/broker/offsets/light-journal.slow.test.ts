/** Goal: no client changes the journal of light queues, or pulls it. */
import { expect, test } from 'vitest'
import { encodeBatch } from '../../../../engine/format/batch-format.ts'
import { LIGHT_JOURNAL_TOPIC as topic } from '../../../../engine/format/light-names.ts'
import { propertiesToString } from '../../../../engine/format/properties-codec.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { TIMER_TOPIC } from '../../../../net/protocol/system-topics.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { pullFields, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'
import { GrpcClient } from '../../grpc/grpc-client.ts'

const body = Buffer.from('{"kind":"release","topic":"Chats","names":["ann"]}')

function redirected(to: string, more: Record<string, string>): Fields {
  const properties = { REAL_TOPIC: topic, REAL_QID: '0', ...more }
  return sendFields(to, { i: propertiesToString(new Map(Object.entries(properties))) })
}

test.each([true, false])('clients cannot use the journal (enableLmq=%s)', async (enableLmq) => {
  await using running = await RunningStandalone.start({ enableLmq })
  const { broker } = running.server
  const queues = { readQueueNums: 1, writeQueueNums: 1, perm: 6, topicFilterType: 'SINGLE_TAG' }
  const rejected: [code: number, fields: Fields, body?: Buffer][] = [
    [RequestCode.SEND_MESSAGE_V2, sendFields(topic), body],
    [
      RequestCode.SEND_BATCH_MESSAGE,
      sendFields(topic, { m: true }),
      encodeBatch([{ body, properties: new Map() }]),
    ],
    [RequestCode.SEND_REPLY_MESSAGE_V2, sendFields(topic), body],
    [
      RequestCode.SEND_MESSAGE_V2,
      redirected(TIMER_TOPIC, { TIMER_OUT_MS: '1', TIMER_ROLL_TIMES: '1' }),
      body,
    ],
    [
      RequestCode.UPDATE_AND_CREATE_TOPIC,
      { topic, defaultTopic: 'TBW102', order: false, ...queues },
    ],
    [RequestCode.DELETE_TOPIC_IN_BROKER, { topic }],
  ]
  for (const request of rejected) {
    expect((await running.ask(...request)).code, String(request[0])).not.toBe(ResponseCode.SUCCESS)
  }
  const grpc = new GrpcClient(`127.0.0.1:${broker.grpcPort}`)
  expect((await grpc.send(topic, body)).status.code).toBe('ILLEGAL_TOPIC')
  const pulled = await running.ask(RequestCode.PULL_MESSAGE, pullFields(topic))
  expect(pulled.code).toBe(ResponseCode.TOPIC_NOT_EXIST)

  // The broker replaces the REAL_TOPIC of a message that waits.
  const send = (fields: Fields) => running.ask(RequestCode.SEND_MESSAGE_V2, fields, body)
  await send(redirected('Own', { DELAY: '1' }))
  await send(redirected('Own', { TIMER_DELAY_MS: '1000' }))
  const half = await send({ ...redirected('Own', { TRAN_MSG: 'true', PGROUP: 'writers' }), f: 4 })
  const msgId = half.extFields.get('msgId')!
  await running.ask(RequestCode.END_TRANSACTION, {
    producerGroup: 'writers',
    tranStateTableOffset: half.extFields.get('queueOffset')!,
    commitLogOffset: Number.parseInt(msgId.slice(-16), 16),
    commitOrRollback: 8,
    fromTransactionCheck: false,
    msgId,
  })
  await until(() => broker.store.maxQueueOffset('Own', 0) === 3)
  expect(broker.store.maxQueueOffset(topic, 0)).toBe(0)
})
