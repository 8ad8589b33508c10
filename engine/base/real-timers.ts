/**
 * Timers that a test's fake timers do not replace, because they are read when this module loads.
 * Fake timers drop their pending callbacks at the end of a test. State that outlives the test, and
 * notes that its callback is scheduled, would wait for that forever.
 */
import * as timers from 'node:timers'

export const { clearImmediate, setImmediate, setTimeout } = timers
export const nextTick = process.nextTick.bind(process)
