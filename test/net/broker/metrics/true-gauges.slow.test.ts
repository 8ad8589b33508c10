/**
 * Goal: gauges and counters stay true after unsubscribes, retention and repeated requests.
 * Method: a broker per test, and raw requests whose effects the test counts itself.
 */

import { expect, test } from 'vitest'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import type { BrokerOptions } from '../../../../net/broker/options/broker-config.ts'
import { decodeRecallHandle, encodeRecallHandle } from '../../../../net/protocol/recall-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { AHEAD_MS } from '../../../helpers/due-times.ts'
import { EXPIRING, expireFirstSegment } from '../../../helpers/expired-segment.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { COMMIT, endHalf, ROLLBACK, sendHalf } from '../../../helpers/transactions.ts'
import { samplesOf } from '../../metrics/samples.ts'

const LAG = 'rocketmq_consumer_lag_messages'
const SCHEDULED = 'rocketmq_timing_messages'

async function start(options: BrokerOptions = {}) {
  const running = await RunningStandalone.start(options)
  const port = await running.server.broker.serveWeb({ host: '127.0.0.1', port: 0, routeSets: [] })
  /** The values of a metric by topic. */
  const values = async (name: string) => {
    const samples = samplesOf(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text())
    const own = samples.filter((sample) => sample.name === name)
    return Object.fromEntries(own.map(({ labels, value }) => [labels['topic'] ?? 'all', value]))
  }
  const send = (topic: string, properties: Record<string, string> = {}) => {
    const i = encodeProperties(new Map(Object.entries(properties))).toString()
    return running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic, { i }), Buffer.from('x'))
  }
  const commit = async (topic: string, commitOffset: number) => {
    await running.ask(RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG, { group: 'billing' })
    const fields = { consumerGroup: 'billing', topic, queueId: 0, commitOffset }
    await running.ask(RequestCode.UPDATE_CONSUMER_OFFSET, fields)
  }
  const close = () => running[Symbol.asyncDispose]()
  return { running, values, send, commit, [Symbol.asyncDispose]: close }
}

test('a group has no lag or throughput in a topic that it has left', async () => {
  await using broker = await start()
  const { commit, running, send, values } = broker
  for (const topic of ['Kept', 'Left', 'Left']) await send(topic)
  for (const topic of ['Kept', 'Left']) await commit(topic, 0)
  const status = { consumeFailedMsgs: 0, consumeFailedTPS: 0, consumeOKTPS: 4, consumeRT: 1 }
  const reported = { ...status, pullRT: 1, pullTPS: 1 }
  const body = Buffer.from(JSON.stringify({ statusTable: { Kept: reported, Left: reported } }))
  await using member = new RawMember(running.server.brokerAddress, 'c-1', (request) =>
    createResponse(request, 0, { body }),
  )
  await member.beat({ group: 'billing', topics: { Kept: '*', Left: '*' } })
  await expect.poll(() => values('agena_consumer_done_per_second')).toEqual({ Kept: 4, Left: 4 })
  await expect.poll(() => values(LAG)).toEqual({ Kept: 1, Left: 2 })
  await member.beat({ group: 'billing', topics: { Kept: '*' }, subVersion: 2 })
  await expect.poll(() => values(LAG)).toEqual({ Kept: 1 })
  expect(await values('agena_consumer_queue_lag_messages')).toEqual({ Kept: 1 })
  expect(await values('agena_consumer_done_per_second')).toEqual({ Kept: 4 })
})

test('expired messages are no lag, and the oldest remaining one has an age', async () => {
  await using broker = await start(EXPIRING)
  const { commit, running, values } = broker
  const remaining = await expireFirstSegment(running, 'Old')
  await commit('Old', 1)
  await expect.poll(() => values(LAG)).toEqual({ Old: remaining })
  const age = () => values('rocketmq_consumer_lag_latency_milliseconds')
  await expect.poll(age).toEqual({ Old: expect.any(Number) })
})

test('a send counts once, whatever the broker stores for it or is asked to repeat', async () => {
  await using broker = await start()
  const { running, send, values } = broker
  await send('Due', { TIMER_DELAY_MS: '1' })
  const [committed, rolledBack] = [await sendHalf(running, 'a'), await sendHalf(running, 'b')]
  await sendHalf(running, 'open')
  for (let count = 0; count < 2; count += 1) {
    await endHalf(running, committed, COMMIT)
    await endHalf(running, rolledBack, ROLLBACK)
  }
  await expect.poll(() => values('rocketmq_messages_in_total')).toMatchObject({ Due: 1, T: 1 })
  await expect.poll(() => values('rocketmq_half_messages')).toEqual({ all: 1 })
  expect(await values('agena_sends_total')).toEqual({ all: 4 })
  expect(await values('rocketmq_commit_messages_total')).toEqual({ all: 1 })
  expect(await values('rocketmq_rollback_messages_total')).toEqual({ all: 1 })
})

test('repeated recalls, and those of unknown messages, leave the count true', async () => {
  using clock = new TestClock()
  await using broker = await start()
  const { running, send, values } = broker
  const recall = async (topic: string, recallHandle = '') => {
    const { code } = await running.ask(RequestCode.RECALL_MESSAGE, { topic, recallHandle })
    expect(code).toBe(0)
  }
  await send('Far', { TIMER_DELAY_SEC: '3600', UNIQ_KEY: 'kept' })
  const { extFields } = await send('Far', { TIMER_DELAY_SEC: '3600', UNIQ_KEY: 'recalled' })
  const handle = extFields.get('recallHandle') ?? ''
  for (let count = 0; count < 2; count += 1) await recall('Far', handle)
  await send('Empty')
  const unknown = { topic: 'Empty', messageId: 'unknown', timestampMs: Date.now() + AHEAD_MS }
  await recall('Empty', encodeRecallHandle({ ...decodeRecallHandle(handle)!, ...unknown }))
  await send('Later', { TIMER_DELAY_MS: String(AHEAD_MS + 1000) })
  await expect.poll(() => values(SCHEDULED)).toMatchObject({ Later: 1 })
  await clock.skip(AHEAD_MS + 1000)
  // A delivery counts as stored when it is appended, but waits until it is written.
  await expect.poll(() => values(SCHEDULED)).toMatchObject({ Later: 0 })
  expect(await values(SCHEDULED)).toEqual({ Far: 1, Later: 0 })
  expect(await values('rocketmq_messages_in_total')).toMatchObject({ Later: 1 })
})
