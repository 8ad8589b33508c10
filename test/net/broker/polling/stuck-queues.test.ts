/**
 * Goal: a queue whose reads return nothing is reported, whatever the cause, and no other one.
 * Method: the store's reader is replaced for one broker, and time is skipped.
 */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { createQueueRecords } from '../../../../engine/read/queue-records.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { PopBroker, type Subscription } from '../pop/pop-broker.ts'

let clock: TestClock
let running: PopBroker
let reader: Subscription

beforeEach(async () => {
  clock = new TestClock()
  running = await PopBroker.start()
  reader = await running.subscribe()
})
afterEach(async () => {
  vi.restoreAllMocks()
  await running[Symbol.asyncDispose]()
  clock[Symbol.dispose]()
})

const READS = {
  pull: (subscription = '*') =>
    running.ask(RequestCode.PULL_MESSAGE, pullFields(reader.topic, { subscription })),
  pop: (exp = '*') => reader.request({ expType: 'TAG', exp }),
}

async function problems(): Promise<object[]> {
  const { checks } = JSON.parse((await running.ask(RequestCode.GET_HEALTH, {})).body.toString())
  return checks.filter(({ name }: { name: string }) => name === 'queues')
}

async function keepReading(read: () => Promise<unknown>): Promise<void> {
  for (let count = 0; count < 4; count += 1) {
    await clock.hurry(read(), 2_000)
    await clock.skip(6_000)
  }
}

describe.each(Object.entries(READS))('by %s', (_way, read) => {
  test.each([
    [
      'end early',
      () => ({ ...createQueueRecords(), status: 'OFFSET_OVERFLOW_ONE' as const, maxOffset: 1 }),
    ],
    ['fail', () => Promise.reject(new Error('the disk is gone'))],
  ])('reads that %s are reported until one succeeds', async (_, result) => {
    await reader.send(['one'])
    const broken = vi.spyOn(running.broker.store.reads, 'queue').mockImplementation(result)
    await keepReading(read)
    expect(await problems()).toMatchObject([{ code: 'QUEUE_STUCK', isReady: true }])
    const line = `queue 0 of ${reader.topic} is stuck: reads of its message at offset 0`
    expect(running.log.filter((one) => one.startsWith(line))).toHaveLength(1)
    broken.mockRestore()
    await expect.poll(() => read().then(problems)).toEqual([])
  })

  test('a read that hangs is reported', async () => {
    await reader.send(['one'])
    const end = new AbortController()
    const hanging = new Promise<never>((_, reject) => end.signal.addEventListener('abort', reject))
    const broken = vi.spyOn(running.broker.store.reads, 'queue').mockReturnValue(hanging)
    const request = read()
    await expect.poll(() => broken.mock.calls).not.toEqual([])
    for (let count = 0; count < 3; count += 1) await clock.skip(count === 0 ? 1_000 : 8_000)
    expect(await problems()).toMatchObject([{ code: 'QUEUE_STUCK' }])
    end.abort()
    await clock.hurry(request, 2_000)
  })

  test('an empty queue and a filter are not', async () => {
    await keepReading(read)
    await reader.send(['one'], { TAGS: 'red' })
    await keepReading(() => read('blue'))
    expect(await problems()).toEqual([])
  })

  test('a message that the replicas have not confirmed is not', async () => {
    const { building, log } = running.broker.store
    building.limit(log.writtenOffset)
    await reader.send(['one'])
    await keepReading(read)
    expect(await problems()).toEqual([])
    building.limit(log.writtenOffset)
  })
})
