/** Changes of role whose time must not depend on the size of the store. */
import { expect, it, vi } from 'vitest'
import { GIB } from '../../../../engine/base/units.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { until } from '../../../helpers/until.ts'
import { KEEPS_SLAVES, Trio } from './group-requests.ts'

it.each(['kill', 'stop'] as const)('passes a rebuilding replica over after a %s', async (end) => {
  await using trio = await Trio.start(KEEPS_SLAVES)
  const [rebuilding, current] = trio.slaves as [string, string]
  vi.spyOn(trio.broker(rebuilding).store, 'reputOffset', 'get').mockReturnValue(-GIB)
  // Slaves acknowledge a decision with their next request, which also has their backlog.
  const topic = { defaultTopic: 'TBW102', readQueueNums: 1, writeQueueNums: 1, perm: 6 }
  const fields = { ...topic, topic: 'T', topicFilterType: 'SINGLE_TAG', order: false }
  await trio.demand(RequestCode.UPDATE_AND_CREATE_TOPIC, fields)
  await trio[end](trio.master)
  await until(() => trio.leaders.length === 1)
  expect(trio.master).toBe(current)
})

it('demotes a master with unconfirmed messages without a recovery', async () => {
  await using trio = await Trio.start()
  await trio.send('T', 'first')
  await trio.send('T', 'second')
  const { master } = trio
  const { store } = trio.broker()
  await store.progress.whenBuilt(store.log.writtenOffset)
  // It hears of no more confirmations.
  const limit = store.building.limit.bind(store.building)
  const builtOffset = store.reputOffset
  vi.spyOn(store.building, 'limit').mockImplementation(() => limit(builtOffset))
  await trio.send('T', 'third')
  await trio.elect(trio.slaves[0]!)
  await trio.elect(master)
  expect(await trio.read('T')).toEqual(['first', 'second', 'third'])
  expect(trio.log.filter((line) => line.includes('not clean'))).toEqual([])
})
