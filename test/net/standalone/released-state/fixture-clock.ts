import { TestClock } from '../../../helpers/test-clock.ts'

/** A clock that can show the time of a fixture, so that the date of the run does not matter. */
export class FixtureClock extends TestClock {
  constructor(nowMs: number) {
    super()
    this.set(nowMs)
  }

  set(nowMs: number): void {
    this.setBack(Date.now() - nowMs)
  }
}
