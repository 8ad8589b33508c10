import { beforeAll } from 'vitest'
import { TestClock } from './test-clock.ts'

/**
 * One {@link TestClock} for all tests of a file, so that time never goes back for a broker that
 * they share. Call it before the hook that starts the broker.
 */
export function clockOfFile(): Pick<TestClock, 'skip' | 'hurry' | 'setBack'> {
  let clock: TestClock
  beforeAll(() => {
    clock = new TestClock()
    return () => clock[Symbol.dispose]()
  })
  return {
    skip: (ms) => clock.skip(ms),
    hurry: (work, msMax) => clock.hurry(work, msMax),
    setBack: (ms) => clock.setBack(ms),
  }
}
