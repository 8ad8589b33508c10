import { expect, test } from 'vitest'
import { answersOfAny, inParallel, inRounds } from '../../../../net/client/instance/in-parallel.ts'

test('results are in the order of the items, and not all calls run at once', async () => {
  const items = Array.from({ length: 100 }, (_, at) => at)
  let running = 0
  let runningMax = 0
  const results = await inParallel(items, async (item) => {
    running += 1
    runningMax = Math.max(runningMax, running)
    await new Promise(setImmediate)
    running -= 1
    return item * 2
  })
  expect(results).toEqual(items.map((item) => item * 2))
  expect(runningMax).toBe(32)
})

test('one answer is enough, but not none', async () => {
  const work = (item: string): Promise<string> => {
    return item === 'up' ? Promise.resolve(item) : Promise.reject(new Error(item))
  }
  expect(await answersOfAny(['down', 'up'], work)).toEqual(['up'])
  expect(await answersOfAny([], work)).toEqual([])
  await expect(answersOfAny(['down', 'gone'], work)).rejects.toThrow('down')
})

test('a round with a failure reports what other brokers did, and is the last', async () => {
  const items = Array.from({ length: 200 }, (_, at) => at)
  const [changed, reported]: [number[], number[]] = [[], []]
  const change = async (item: number, broker: string) => {
    if (broker === 'down' && item >= 70) throw new Error('no response')
    if (broker === 'up') changed.push(item)
    return item
  }
  const report = async () => {
    for await (const [, answers] of inRounds(items, ['down', 'up'], change)) {
      reported.push(answers.get('up')!)
    }
  }
  await expect(report()).rejects.toThrow('no response')
  expect(changed).toEqual(items.slice(0, 128))
  expect(reported).toEqual(changed)
})
