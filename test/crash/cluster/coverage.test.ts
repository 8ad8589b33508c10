import { expect, test } from 'vitest'
import { operation } from './capability.ts'
import { coveringSchedule, uncovered } from './coverage.ts'
import { formatStep, type Step } from './schedule.ts'

const run = async (): Promise<boolean> => true
const topic = ['Orders', 'Mails']
const OPERATIONS = new Map([
  ['agree', operation({ weight: 1, isFault: true, isExclusive: true, choices: {}, run })],
  ['send', operation({ weight: 1, choices: { topic, count: [1, 5] }, run })],
  ['recall', operation({ weight: 0, choices: { topic }, preparation: 'send count=5', run })],
  [
    'stop',
    operation({
      weight: 1,
      isFault: true,
      choices: { signal: ['SIGKILL', 'SIGTERM'] },
      cases: [{ signal: 'SIGKILL' }, { signal: 'SIGTERM' }],
      run,
    }),
  ],
])
const SEEDS = Array.from({ length: 20 }, (_, seed) => seed)

function perform(seed: number, takesEffect: (step: Step) => boolean) {
  const effective: Step[] = []
  for (const step of coveringSchedule(seed, OPERATIONS, effective)) {
    if (takesEffect(step)) effective.push(step)
  }
  return effective
}

test('an operation follows its preparation, and comes before the first fault', () => {
  for (const seed of SEEDS) {
    const lines = perform(seed, () => true).map(formatStep)
    const before = lines.slice(
      0,
      lines.findIndex((line) => line.startsWith('stop')),
    )
    expect(before.join('; ')).toMatch(/send (topic=\w+) count=5; recall \1/)
  }
})

test('a case that had no effect is repeated', () => {
  for (const seed of SEEDS) {
    const tried = new Set<string>()
    const effective = perform(seed, ({ name, chosen }) => {
      const key = `${name} ${chosen['signal']}`
      return tried.size === tried.add(key).size
    })
    expect(uncovered(OPERATIONS, effective)).toEqual([])
  }
})

test('a case that never takes effect is reported, although it was scheduled', () => {
  const effective = perform(1, ({ name, chosen }) => {
    return name !== 'recall' && chosen['signal'] !== 'SIGTERM'
  })
  expect(uncovered(OPERATIONS, effective)).toEqual(['recall', 'stop signal=SIGTERM'])
})
