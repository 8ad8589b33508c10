/**
 * Goal: when another broker of a group becomes the master, consumers go on with it: pulls, commits
 * and locks, whatever the old master does.
 * Method: two fake brokers of one name, and a fake name server that shows them as a test says.
 */
import { beforeEach, expect, test } from 'vitest'
import type { PushConsumerOptions } from '../../../../net/client/consumer/push-options.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import type { FakePeer } from '../../../helpers/fake-cluster.ts'
import { FakeMessageBroker } from '../../../helpers/fake-message-broker.ts'
import { GROUP, PushPlace, RETRY } from './push-place.ts'

const HOUR_MS = 3_600_000
/** Nothing but the change of the master makes the client ask for routes or locks. */
const PATIENT: Partial<PushConsumerOptions> = {
  routeIntervalMs: HOUR_MS,
  heartbeatIntervalMs: HOUR_MS,
  rebalanceIntervalMs: HOUR_MS,
  persistIntervalMs: HOUR_MS,
  logger: { warn: () => undefined, error: () => undefined, info: () => undefined },
}

const place = new PushPlace()
let first: FakePeer
let second: FakeMessageBroker

beforeEach(async () => {
  first = place.peer
  await place.cluster.addBroker('broker-a')
  second = new FakeMessageBroker(place.cluster.brokers[1]!)
  show({ 0: first, 1: second.peer })
})

/** Lets the name server show these members of the group. */
function show(members: Readonly<Record<number, FakePeer>>): void {
  for (const topic of ['T', RETRY]) {
    place.cluster.setTopic(topic, [{ broker: first, count: 1, members }])
  }
}

/** The new master has what the old one had. */
function replicate(...bodies: string[]): void {
  for (const body of bodies) second.append('T', 0, { body })
}

/** Lets the old master answer no request any more, with its connections open. */
function freeze(): void {
  for (const code of Object.values(RequestCode)) {
    first.on(code, () => Promise.withResolvers<RemotingCommand>().promise)
  }
}

test.each(['concurrently', 'orderly'] as const)(
  'consuming %s goes on with the new master when the old one is killed',
  async (consumeMode) => {
    place.append('a')
    const bodies = await place.collect({ ...PATIENT, consumeMode })
    await expect.poll(() => bodies).toEqual(['a'])
    await first.stop()
    replicate('a', 'b')
    show({ 0: second.peer })
    await expect.poll(() => bodies).toEqual(['a', 'b'])
    // The offset of the new master may be older.
    await expect.poll(() => second.committed(GROUP, 'T', 0)).toBeGreaterThan(0)
    if (consumeMode === 'orderly') expect(second.locks.has('T@0')).toBe(true)
    await first.listen()
  },
)

test('a slave that lacks the last messages makes no consumer go back', async () => {
  place.append('a', 'b')
  const bodies = await place.collect(PATIENT)
  await expect.poll(() => bodies).toEqual(['a', 'b'])
  replicate('a')
  await first.stop()
  show({ 1: second.peer })
  const pulls = (): number => second.peer.requestsOf(RequestCode.PULL_MESSAGE).length
  await expect.poll(pulls).toBeGreaterThan(3)
  replicate('b', 'c')
  show({ 0: second.peer })
  await expect.poll(() => bodies).toEqual(['a', 'b', 'c'])
  await first.listen()
})

test('a commit that a hanging master does not answer leads to the new one', async () => {
  place.append('a')
  const bodies = await place.collect({ ...PATIENT, persistIntervalMs: 100 })
  await expect.poll(() => bodies).toEqual(['a'])
  freeze()
  replicate('a', 'b')
  const asked = (): number =>
    place.cluster.nameServer.requestsOf(RequestCode.GET_ROUTEINFO_BY_TOPIC).length
  const before = asked()
  await expect.poll(asked).toBeGreaterThan(before)
  show({ 0: second.peer })
  await expect.poll(() => bodies).toEqual(['a', 'b'])
})

test('a notice of the new master to its members ends their pulls from a hanging one', async () => {
  place.append('a')
  const bodies = await place.collect({ ...PATIENT, consumeMode: 'orderly' })
  await expect.poll(() => bodies).toEqual(['a'])
  await expect.poll(() => second.memberIds).toHaveLength(1)
  freeze()
  replicate('a', 'b')
  show({ 0: second.peer })
  const extFields = new Map([['consumerGroup', GROUP]])
  for (const connection of second.peer.connections) {
    second.peer.pushTo(connection, RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, extFields)
  }
  await expect.poll(() => bodies).toEqual(['a', 'b'])
  expect(second.locks.has('T@0')).toBe(true)
})
