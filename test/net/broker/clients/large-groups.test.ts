/**
 * Goal: what a member costs does not grow with its group.
 * Method: members without sockets, which count the notices that they get and the reads of their
 * subscriptions.
 */
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import type { ClientMember } from '../../../../net/broker/clients/client-member.ts'
import { GroupConflicts } from '../../../../net/broker/clients/group-conflicts.ts'
import { type ClientsParts, openClients } from '../../../../net/broker/clients/open-clients.ts'
import { ConsumerData, SubscriptionData } from '../../../../net/protocol/heartbeat.ts'
import { useFakeTimers, useRealTimers } from '../../../helpers/product-timers.ts'

const DATA = ConsumerData.read({ groupName: 'shop' }, '')
const SIZE = 200

function groupOf() {
  const counts = { notices: 0, reads: 0 }
  const parts = {
    config: { clientExpiryMs: 120_000 },
    groups: { get: () => undefined },
    filters: { register: () => undefined, unregister: () => undefined },
    logger: silentLogger,
  }
  const conflicts = new GroupConflicts(parts)
  const clients = openClients({ ...parts, conflicts } as unknown as ClientsParts, () => undefined)
  const join = (clientId: string, subString = '*', topic = 'orders'): ClientMember => {
    const connection = { status: 'open', invokeOneway: () => (counts.notices += 1) }
    const member = { clientId, connection, channel: { remoting: connection } } as unknown
    const subscription = {
      ...SubscriptionData.read({ topic }, ''),
      get subString() {
        counts.reads += 1
        return subString
      },
    }
    clients.registerConsumer(member as ClientMember, DATA, [subscription])
    return member as ClientMember
  }
  const members = Array.from({ length: SIZE }, (_, at) => join(`client-${at}`))
  return { clients, conflicts, counts, join, members, group: clients.consumerGroup('shop')! }
}

test('joining and leaving read no subscriptions of the others', () => {
  const { clients, conflicts, counts, join, members, group } = groupOf()
  expect(counts.reads).toBeLessThan(SIZE + 10)
  const odd = join('odd', 'red')
  expect(conflicts.describe(group)).toContain('client-0 wants TAG "*", odd wants TAG "red"')
  clients.onConnectionClosed(odd.connection)
  expect(conflicts.describe(group)).toBeUndefined()
  counts.reads = 0
  for (const { connection } of members) clients.onConnectionClosed(connection)
  expect(counts.reads).toBe(0)
})

test('members with topics of their own are not compared pair by pair', () => {
  const { conflicts, join, group } = groupOf()
  for (let at = 0; at < SIZE; at += 1) join(`own-${at}`, '*', `replies-${at}`)
  const spies = group.kinds.map(({ filterKeys }) => vi.spyOn(filterKeys, 'get'))
  conflicts.check(group)
  expect(spies.flatMap(({ mock }) => mock.calls).length).toBeLessThan(10 * SIZE)
})

test('the ids are listed again only when the members have changed', () => {
  const { clients, join, members, group } = groupOf()
  const { clientIds } = group
  clients.registerConsumer({ ...members[0]! }, DATA, undefined)
  expect(group.clientIds).toBe(clientIds)
  const { connection } = join('late')
  expect(group.clientIds).toEqual([...clientIds, 'late'])
  clients.onConnectionClosed(connection)
  expect(group.clientIds).toEqual(clientIds)
})

test('changes in quick succession are announced together, and the last one is', async () => {
  useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => useRealTimers())
  const { counts, join } = groupOf()
  await nextTick()
  expect(counts.notices).toBe(SIZE)
  for (let at = 0; at < 20; at += 1) {
    join(`late-${at}`)
    await nextTick()
  }
  expect(counts.notices).toBe(SIZE)
  vi.runOnlyPendingTimers()
  await nextTick()
  expect(counts.notices).toBe(2 * SIZE + 20)
})
