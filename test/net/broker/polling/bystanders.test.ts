/**
 * Goal: a write costs no read for the groups that do not want it, and no visit to other queues.
 * Method: count the calls of a broker while groups wait with a tag each.
 */
import { afterEach, describe, expect, test, vi } from 'vitest'
import { LongPolls } from '../../../../net/broker/polling/long-polls.ts'
import { PopQueues } from '../../../../net/broker/pop/pop-queues.ts'
import { Pull } from '../../../../net/broker/pull/pull-request.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { bodiesOf, LONG_POLL_MS, PopBroker, Subscription } from '../pop/pop-broker.ts'

const TAGS = ['a', 'b', 'c']

afterEach(() => void vi.restoreAllMocks())

/** A master that waits for replicas follows no queue. */
describe.each(['written', 'built'])('messages that are readable once %s', (state) => {
  async function start(): Promise<PopBroker> {
    const running = await PopBroker.start({ enablePropertyFilter: true })
    if (state === 'built') vi.spyOn(running.broker.store, 'follow').mockReturnValue()
    return running
  }

  test.each(['TAG', 'SQL92'])('reach only the pop whose %s matches', async (expType) => {
    await using running = await start()
    const orders = await running.subscribe(16)
    const groups = TAGS.map((tag) => new Subscription(running.ask, orders.topic, tag))
    const pops = groups.map((one) =>
      one.take(1, { expType, exp: expType === 'TAG' ? one.group : `TAGS = '${one.group}'` }),
    )
    for (const group of groups) await group.whenWaiting(1)
    const { calls } = vi.spyOn(PopQueues.prototype, 'open').mock
    for (const [at, tag] of TAGS.entries()) {
      await groups[at]!.whenDrained()
      await orders.send([tag], { TAGS: tag, queueId: 5 })
      expect(bodiesOf(await pops[at]!)).toEqual([tag])
      const visits = calls.splice(0).map(([{ group, queueId }]) => `${group} ${queueId}`)
      expect(visits).toEqual([`${tag} 5`])
    }
  })

  test('reach only the pull whose tag matches', async () => {
    await using running = await start()
    const orders = await running.subscribe()
    const parked = vi.spyOn(LongPolls.prototype, 'park').mock.calls
    const pulls = TAGS.map((subscription) => {
      const fields = { subscription, sysFlag: 6, suspendTimeoutMillis: LONG_POLL_MS }
      return running.ask(RequestCode.PULL_MESSAGE, pullFields(orders.topic, fields))
    })
    await expect.poll(() => parked.length).toBe(TAGS.length)
    const looked = vi.spyOn(Pull.prototype, 'look').mock.contexts as Pull[]
    for (const [at, tag] of TAGS.entries()) {
      await orders.send([tag], { TAGS: tag })
      expect((await pulls[at]!).extFields.get('nextBeginOffset')).toBe(String(at + 1))
      expect(new Set(looked.splice(0).map(({ expression }) => expression))).toEqual(new Set([tag]))
    }
  })
})

test('a group that skips a backlog is woken by its name', async () => {
  await using running = await PopBroker.start()
  const orders = await running.subscribe()
  for (let count = 0; count < 8; count++) await orders.sendBatch(1000)
  await orders.send(['last'], { TAGS: 'a' })
  const { calls } = vi.spyOn(LongPolls.prototype, 'wakePops').mock
  expect(bodiesOf(await orders.take(1, { expType: 'TAG', exp: 'a' }))).toEqual(['last'])
  expect(calls).toContainEqual([orders.topic, orders.group])
})
