/**
 * Goal: the console sets a topic's retention, and it and the metrics report what a group loses.
 * Method: one broker, and a group that has stopped.
 */
import { expect, test } from 'vitest'
import type { GroupDetail } from '../../../net/console/group-answers.ts'
import type { TopicDetail } from '../../../net/console/topic-answers.ts'
import { lossFindings } from '../../../net/console/verdict/loss-findings.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { Subscription } from '../broker/pop/pop-broker.ts'
import { commit } from '../broker/retention/losses.ts'
import { LiveView, textOf } from './live-view.ts'

const WAIT = { timeout: 25_000, interval: 200 }
const HOUR_MS = 3_600_000

test('a retention from the console shows as a loss there and in the metrics', async () => {
  await using running = await RunningStandalone.start()
  const billing = new Subscription(running.ask.bind(running), 'Orders', 'billing')
  await billing.createTopic(1)
  await billing.send(['a', 'b', 'c'])
  await commit(billing, 1)
  await using view = await LiveView.open(running.server.nameServerAddress)
  const save = (reserveTime: string) =>
    view.act('save-topic', { name: 'Orders', queueCount: 1, reserveTime })
  expect(await save('1s,+message.type=FIFO')).toMatchObject({ status: 400 })
  expect(await save('1s')).toMatchObject({ status: 200 })

  await expect.poll(() => view.headlines, WAIT).toEqual(['billing has lost 2 messages in Orders.'])
  expect(await view.get<GroupDetail>('/api/groups/billing')).toMatchObject({
    lostCount: 2,
    row: { waitingCount: 0, isOvertaken: true },
  })
  const topic = () => view.get<TopicDetail>('/api/topics/Orders')
  expect(await topic()).toMatchObject({ reserveTime: '1s', lifetimeMs: 1000, messageCount: 0 })
  const port = await running.server.broker.serveWeb({ host: '127.0.0.1', port: 0, routeSets: [] })
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
  const labels = 'consumer_group="billing",topic="Orders"'
  expect(metrics).toMatch(new RegExp(`lost_messages_total\\{${labels},reason="topic".*\\} 2\n`))
  expect(metrics).toContain(`agena_consumer_last_loss_time_seconds{${labels}`)

  await save('-1')
  expect(await topic()).toMatchObject({ reserveTime: '', lifetimeMs: 0, messageCount: 3 })
})

test('a risk is urgent unless the messages are kept, and a loss for an hour', () => {
  const findingsAfter = (lostAgoMs: number, atRiskCount = 0, keptCount = 0) => {
    const offsets = { brokerOffset: 9, consumerOffset: 1, pullOffset: 1, lastTimestampMs: 0 }
    const loss = { lostCount: 3, lostAgoMs, atRiskCount, keptCount }
    const queue = { topic: 'Orders', brokerName: 'a', queueId: 0, ...offsets, loss }
    return lossFindings('billing', [queue]).map(({ isUrgent, says }) => [isUrgent, textOf(says)])
  }
  expect(findingsAfter(2 * HOUR_MS, 5)).toEqual([
    [true, 'billing has not consumed 5 messages near deletion in Orders.'],
    [false, 'billing has lost 3 messages in Orders.'],
  ])
  expect(findingsAfter(1000)).toEqual([[true, 'billing has lost 3 messages in Orders.']])
  expect(findingsAfter(25 * HOUR_MS)).toEqual([])
  expect(findingsAfter(25 * HOUR_MS, 5, 3)).toEqual([
    [true, 'billing has not consumed 2 messages near deletion in Orders.'],
    [false, 'billing has 3 messages kept until consumed in Orders.'],
  ])
  expect(findingsAfter(25 * HOUR_MS, 5, 5)).toHaveLength(1)
})
