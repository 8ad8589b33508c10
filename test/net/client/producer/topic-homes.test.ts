/** Goal: an occasional send gets current homes, but does not keep waiting for slow brokers. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { performance, setTimeout } from '../../../../engine/base/real-timers.ts'
import type { ClientInstance } from '../../../../net/client/instance/client-instance.ts'
import { TopicHomes } from '../../../../net/client/producer/topic-homes.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { GroupHomes } from '../../../../net/protocol/topic-layout.ts'

test('a send waits only briefly after a slow renewal', async () => {
  let nowMs = 1
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => clock.mockRestore())
  let tookMs = 0
  let writeQueueCount = 0
  // Each response has one more queue. It comes after a wait of 50 ms, and before one of 500.
  const invokeChecked = async () => {
    await new Promise((resolve) => setTimeout(resolve, 250))
    nowMs += tookMs
    writeQueueCount += 1
    return { body: encodeBody(GroupHomes, { brokers: [{ name: 'a', writeQueueCount }] }) }
  }
  const routes = { brokersOf: () => [{ brokerId: 0, address: '127.0.0.1:1' }] }
  const homes = new TopicHomes({ routes, brokers: { invokeChecked } } as unknown as ClientInstance)

  tookMs = 1000
  expect(await homes.find('T', [])).toHaveLength(1)
  tookMs = 0
  expect(await homes.find('T', [])).toHaveLength(1)
  await homes.renew('T')
  expect(await homes.find('T', [])).toHaveLength(3)
})
