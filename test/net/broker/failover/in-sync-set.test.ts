/**
 * Goal: only a slave with every confirmed message and decision is in the in-sync set.
 * Method: a master's set with reports that the test sets.
 */
import { expect, test } from 'vitest'
import { InSyncSet, type InSyncSetParts } from '../../../../net/broker/failover/in-sync-set.ts'
import { newView } from '../../../../net/controller/replica-rules.ts'
import { until } from '../../../helpers/until.ts'

function startSet(set: readonly number[], haLagMsMax = 60_000) {
  const feed = { slaveId: 2, epoch: 1, reportedOffset: 100, hasReported: true, beat() {} }
  const replica = { decision: 1 }
  const decisions = { latest: 1 }
  const slaves = {
    writtenOffset: 100,
    confirmedOffset: 100,
    feeds: new Set([feed]),
    tableReplicas: new Map([[2, replica]]),
  }
  const events: string[] = []
  const member = {
    id: 1,
    inSyncMin: 1,
    view: { ...newView(1), master: 1, epoch: 1, set },
    asked: [] as readonly number[],
    /** What the master did since it last saw the slave caught up. */
    onAsk() {},
    askFor(wanted: readonly number[]) {
      this.asked = wanted
      this.onAsk()
      return 1
    },
    withdraw: () => void events.push('withdrawn'),
    async requestSet() {
      events.push(`requested ${this.asked.join()}`)
      this.view = { ...this.view, set: this.asked }
    },
  }
  const config = { haLagMsMax, haGapBytesMax: 1 }
  const inSync = new InSyncSet({ config, member, slaves, decisions } as unknown as InSyncSetParts)
  const parts = { feed, replica, decisions, slaves, member, events }
  return { ...parts, [Symbol.asyncDispose]: () => inSync.close() }
}

test('a slave that lacks confirmed messages joins only when it has them', async () => {
  await using master = startSet([1])
  master.member.onAsk = () => void (master.slaves.confirmedOffset = 200)
  await until(() => master.events.length > 0)
  expect(master.events).toEqual(['withdrawn'])
  master.feed.reportedOffset = 200
  await until(() => master.events.includes('requested 1,2'))
})

test('a slave that lacks decisions joins only when it has them', async () => {
  await using master = startSet([1])
  master.member.onAsk = () => void (master.decisions.latest = 2)
  await until(() => master.events.length > 0)
  expect(master.events).toEqual(['withdrawn'])
  master.replica.decision = 2
  await until(() => master.events.includes('requested 1,2'))
})

test('a member that has the log, but stays behind with decisions, leaves', async () => {
  await using master = startSet([1, 2], 100)
  master.decisions.latest = 2
  await until(() => master.events.length > 0)
  expect(master.events[0]).toBe('requested 1')
})

test('a master that its controller has left out of the set asks to be in it', async () => {
  await using master = startSet([2])
  await until(() => master.events.length > 0)
  expect(master.events[0]).toBe('requested 1,2')
})

test('a slave with two connections joins once', async () => {
  await using master = startSet([1])
  master.slaves.feeds.add({ ...master.feed })
  await until(() => master.events.length > 0)
  expect(master.events[0]).toBe('requested 1,2')
})
