/** Goal: the load of lite topics outlasts a stall only if its broker has a remedy. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { type Calls, LITE } from '../../bench/lite/calls.ts'
import { Traffic } from '../../bench/lite/traffic.ts'

/** Its broker delivers one message at `deliver`. */
async function stalled() {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const delivery = Promise.withResolvers<number>()
  const polls = [delivery.promise]
  const nothing = async () => undefined
  const consume = () => polls.pop() ?? Promise.withResolvers<number>().promise
  const calls: Calls = { send: nothing, subscribe: nothing, close: nothing, consume }
  const traffic = new Traffic(calls, LITE)
  await traffic.use(['name'])
  return { traffic, deliver: async () => delivery.resolve(1) }
}

test.each([
  [true, 'done'],
  [false, 'Error: the consumers are stalled; missing messages: 1'],
])('a stalled run, with a remedy: %s', async (hasRemedy, expected) => {
  const { deliver, traffic } = await stalled()
  if (hasRemedy) traffic.onStall = deliver
  const outcome = traffic.run(1).then(() => 'done', String)
  await vi.advanceTimersByTimeAsync(120_000)
  expect(await outcome).toBe(expected)
})
