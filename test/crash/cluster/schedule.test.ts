import { expect, test } from 'vitest'
import { operation } from './capability.ts'
import { formatStep, generateSchedule, parseSchedule, shorten } from './schedule.ts'

const run = async (): Promise<boolean> => true
const OPERATIONS = new Map([
  ['send', operation({ weight: 3, choices: { count: [1, 5], isOrdered: [false, true] }, run })],
  ['pause', operation({ weight: 1, choices: {}, run })],
  ['stop', operation({ weight: 1, isFault: true, choices: { target: ['master', 'slave'] }, run })],
])

test('a printed schedule is parsed into the steps of its seed', () => {
  for (let seed = 1; seed <= 50; seed += 1) {
    const text = generateSchedule(seed, OPERATIONS).map(formatStep).join('\n')
    expect(parseSchedule(text, OPERATIONS)).toEqual(generateSchedule(seed, OPERATIONS))
  }
})

test('a schedule with an unknown operation or value is rejected', () => {
  expect(() => parseSchedule('sned', OPERATIONS)).toThrow('no operation is named sned')
  expect(() => parseSchedule('send count=2', OPERATIONS)).toThrow('send does not take count=2')
})

test('shortening keeps only the steps that the failure needs', async () => {
  const needed = [3, 17, 18, 40]
  const fails = async (steps: readonly number[]) => {
    return needed.every((step) => steps.includes(step)) ? steps : undefined
  }
  const all = Array.from({ length: 45 }, (_, step) => step)
  expect(await shorten(all, fails, () => true)).toEqual(needed)
})
