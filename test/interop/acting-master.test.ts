import { expect, test } from 'vitest'
import { ACTING_TIMEOUT_MS, actForMaster, COMMITTED_OFFSET } from './acting-slave.ts'
import { describeWithJava } from './lane.ts'

describeWithJava('an acting master', () => {
  test.each([
    { master: 'java', slave: 'agena' },
    { master: 'agena', slave: 'java' },
  ] as const)(
    'of $slave stands in for a master of $master',
    async (sides) => expect(await actForMaster(sides)).toBe(COMMITTED_OFFSET),
    ACTING_TIMEOUT_MS,
  )
})
