/**
 * Goal: an orderly listener decides itself which messages are committed, by RocketMQ's rules for
 * `autoCommit`, COMMIT and ROLLBACK (ConsumeMessageOrderlyService.processConsumeResult).
 * Method: a fake broker that shows what is committed, and listeners that follow a script.
 */
import { expect, test } from 'vitest'
import type {
  ConsumeResult,
  PushConsumerOptions,
} from '../../../../net/client/consumer/push-options.ts'
import { silentLogger } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { PushPlace } from './push-place.ts'

const place = new PushPlace()

/** Starts a listener that returns the results of `script`, then `'success'` with `autoCommit`. */
async function follow(
  script: readonly (readonly [result: ConsumeResult, autoCommit: boolean])[],
  options: Partial<PushConsumerOptions> = {},
): Promise<string[]> {
  const calls: string[] = []
  await place.start({
    consumeMode: 'orderly',
    suspendMs: 10,
    persistIntervalMs: 10,
    onMessage: async (messages, context) => {
      const [result, autoCommit] = script[calls.length] ?? ['success', true]
      calls.push(messages.map((each) => `${each.body.toString()}.${each.reconsumeTimes}`).join(' '))
      context.autoCommit = autoCommit
      return result
    },
    ...options,
  })
  return calls
}

test('messages stay uncommitted until the listener commits', async () => {
  place.append('m0', 'm1', 'm2', 'm3')
  const calls = await follow([
    ['success', false],
    ['success', false],
    ['commit', false],
    ['success', false],
  ])
  await expect.poll(() => calls).toEqual(['m0.0', 'm1.0', 'm2.0', 'm3.0'])
  await expect.poll(place.committed).toBe(3)
  await place.consumers[0]!.close()
  expect(place.committed()).toBe(3)
})

test('the next consumer gets uncommitted messages again', async () => {
  place.append('m0', 'm1', 'm2')
  const calls = await follow([
    ['commit', false],
    ['success', false],
    ['success', false],
  ])
  await expect.poll(() => calls.length).toBe(3)
  await place.consumers[0]!.close()
  const again = await follow([])
  await expect.poll(() => again).toEqual(['m1.0', 'm2.0'])
})

test('after a rollback all uncommitted messages are delivered again in order', async () => {
  place.append('m0', 'm1', 'm2', 'm3')
  const calls = await follow([
    ['commit', false],
    ['success', false],
    ['rollback', false],
    ['success', false],
    ['success', false],
    ['commit', false],
  ])
  await expect.poll(() => calls).toEqual(['m0.0', 'm1.0', 'm2.0', 'm1.0', 'm2.0', 'm3.0'])
  await expect.poll(place.committed).toBe(4)
})

test('a message that fails is tried again behind the uncommitted ones', async () => {
  place.append('m0', 'm1', 'm2')
  const calls = await follow([
    ['success', false],
    ['later', false],
    ['success', false],
    ['commit', false],
  ])
  await expect.poll(() => calls).toEqual(['m0.0', 'm1.0', 'm1.1', 'm2.0'])
  await expect.poll(place.committed).toBe(3)
  const stats = { consumedCount: 3, failedCount: 1, listenerTime: { count: 4 } }
  expect(place.consumers[0]!.stats()).toMatchObject(stats)
})

test('with autoCommit, commit and rollback mean success, also for earlier messages', async () => {
  place.append('m0', 'm1', 'm2')
  const calls = await follow([
    ['success', false],
    ['rollback', true],
    ['commit', true],
  ])
  await expect.poll(() => calls).toEqual(['m0.0', 'm1.0', 'm2.0'])
  await expect.poll(place.committed).toBe(3)
})

test('uncommitted messages count towards the limits', async () => {
  place.append('m0', 'm1', 'm2', 'm3')
  const script = Array.from({ length: 4 }, () => ['success', false] as const)
  const warnings: string[] = []
  const logger = { ...silentLogger, warn: (line: string) => warnings.push(line) }
  const calls = await follow(script, { queueCountMax: 2, pullCountMax: 1, logger })
  await expect.poll(() => warnings.join()).toMatch(/2 messages of T.* wait for a commit/)
  await expect.poll(() => calls).toEqual(['m0.0', 'm1.0'])
  expect(place.broker.peer.requests.length).toBeGreaterThan(0)
  await place.consumers[0]!.close()
  expect(calls).toEqual(['m0.0', 'm1.0'])
})

test('a listener can commit as late as the limit allows, also after pulls have grown', async () => {
  const script = Array.from({ length: 600 }, (_, at) => {
    return [at % 200 === 199 ? 'commit' : 'success', false] as const
  })
  place.append(...script.map(String))
  await follow(script, { queueCountMax: 200 })
  await expect.poll(place.committed).toBe(600)
})

test('without orderly mode, a commit is not a valid result', async () => {
  const code = RequestCode.CONSUMER_SEND_MSG_BACK
  place.peer.on(code, (request) => createResponse(request, 0))
  place.append('m0')
  const calls = await follow([['commit', false]], { consumeMode: 'concurrently' })
  await expect.poll(() => calls).toEqual(['m0.0'])
  await expect.poll(() => place.peer.requestsOf(code).length).toBe(1)
})
