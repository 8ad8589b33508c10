import { expect, test } from 'vitest'
import { PutTimes } from '../../../net/broker/stats/put-times.ts'
import { calmSentence } from '../../../net/console/verdict/calm-sentence.ts'
import { clusterFindings } from '../../../net/console/verdict/cluster-findings.ts'
import { BrokerWatch } from '../../../net/console/watch/broker-watch.ts'
import { KnownBrokers } from '../../../net/console/watch/known-brokers.ts'
import { failing, type HealthCheck } from '../../../net/protocol/health.ts'

const BROKER = { clusterName: 'c', brokerName: 'a', brokerId: 0, address: '192.0.2.1:1' }

test('the write latency is that of the last seconds, also below a millisecond', () => {
  const times = new PutTimes()
  const watch = new BrokerWatch(BROKER)
  const look = (atMs: number) =>
    watch.look(new Map([['putLatencyBuckets', times.all.text()]]), atMs)
  times.record(900, 1000)
  look(0)
  expect(watch.writeP99Ms).toBeNull()
  times.record(0.15, 1000)
  times.record(30, 5)
  look(2000)
  expect(watch.writeP99Ms).toBeGreaterThan(0.1)
  expect(watch.writeP99Ms).toBeLessThan(0.2)
  look(10_000)
  look(14_000)
  expect(watch.writeP99Ms).toBeNull()
})

test('rates and rejected sends start again with the broker', () => {
  const watch = new BrokerWatch(BROKER)
  const look = (bootTimestamp: number, count: number, atMs: number) => {
    const rows = { bootTimestamp, msgPutTotalTodayNow: count, putMessageFailedTimes: count }
    watch.look(new Map(Object.entries(rows).map(([key, value]) => [key, String(value)])), atMs)
  }
  look(1, 10, 0)
  look(1, 30, 2000)
  expect([watch.receivedPerSecond, watch.rejected.count]).toEqual([10, 20])
  look(2, 40, 4000)
  look(2, 44, 6000)
  expect([watch.receivedPerSecond, watch.rejected.count]).toEqual([2, 4])
})

test('a broker at a new address replaces a missing one of its name only', () => {
  const known = new KnownBrokers()
  known.update([BROKER, { ...BROKER, brokerName: 'b', address: '192.0.2.2:1' }], 0)
  known.update([{ ...BROKER, address: '192.0.2.3:1' }], 1000)
  expect(known.all.map(({ broker, isMissing }) => [broker.address, isMissing])).toEqual([
    ['192.0.2.3:1', false],
    ['192.0.2.2:1', true],
  ])
})

test('the headline claims nothing that is unchecked', () => {
  const headline = (hasResponded: boolean, behindMs: number | null) =>
    calmSentence([{ broker: BROKER, hasResponded }], [{ behindMs }], 60_000)
  expect(headline(false, 0)).toEqual(['Waiting for a response from a …'])
  expect(headline(true, null)).toEqual(['Checking the lag of 1 consumer group …'])
  expect(headline(true, 40_000)).toEqual([
    'No problems detected: 1 broker is up, and consumer lag is below 60 seconds.',
  ])
})

test("the verdict is the broker's own, and a guess from the disk only for RocketMQ's", () => {
  const watch = new BrokerWatch(BROKER)
  const urgentOf = (rows: Record<string, string>) => {
    watch.look(new Map(Object.entries({ commitLogDiskRatio: '0.92', ...rows })), 0)
    const facts = { watches: [watch], nameServers: [], nameServerFailure: undefined }
    return clusterFindings(facts).flatMap(({ isUrgent, detail }) => (isUrgent ? detail : []))
  }
  expect(urgentOf({})).toEqual(['By default, brokers reject sends from 90 % on.'])
  expect(urgentOf({ healthProblems: '[]' })).toEqual([])
  const failure = failing('permission', 'NO_WRITE_PERMISSION', 'has no write permission')
  expect(urgentOf({ healthProblems: JSON.stringify([failure]) })).toEqual([
    expect.stringContaining('The broker has no write permission. Set brokerPermission to 6'),
  ])
})

test('a held log is reported with its reason, once', () => {
  const watch = new BrokerWatch(BROKER)
  const detailsOf = (...failures: HealthCheck[]) => {
    const rows = { logHold: 'a group lags', healthProblems: JSON.stringify(failures) }
    watch.look(new Map(Object.entries(rows)), 0)
    const facts = { watches: [watch], nameServers: [], nameServerFailure: undefined }
    return clusterFindings(facts).flatMap(({ detail }) => detail)
  }
  expect(detailsOf()).toEqual(['The reason: a group lags.'])
  expect(detailsOf(failing('store', 'STORE_SPACE_SHORT', 'is full; a group lags'))).toEqual([
    'The broker is full; a group lags. Free disk space, or shorten the retention.',
  ])
})
