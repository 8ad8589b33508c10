/** Goal: an invisible time keeps its length when the time of day is set. */
import { expect, onTestFinished, test } from 'vitest'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { bodiesOf, Subscription } from './pop-broker.ts'

const STEP_MS = 8 * 3_600_000
const invisibleTime = 90_000

test.for([
  { order: true, events: 'back' },
  { order: false, events: 'back' },
  { order: true, events: 'ahead' },
  { order: true, events: 'back pop stop start' },
  { order: true, events: 'ahead pop stop start' },
  { order: true, events: 'stop back start stop start' },
])('a message returns on time after $events (order: $order)', async ({ events, order }) => {
  const [clock, folder] = [new TestClock(), temporaryFolder('clock-steps')]
  onTestFinished(() => [clock, folder].forEach((one) => one[Symbol.dispose]()))
  const start = () => RunningStandalone.start({}, { dataDirectory: folder.path })
  let running = await start()
  onTestFinished(() => running[Symbol.asyncDispose]())
  const reader = new Subscription((code, fields, body) => running.ask(code, fields, body))
  await reader.createTopic(1)
  await reader.send(['held'])
  await reader.take(1, { order, invisibleTime })
  const actions: Record<string, () => unknown> = {
    back: () => clock.setBack(STEP_MS),
    ahead: () => clock.setBack(-STEP_MS),
    pop: async () => expect(await reader.pop({ order })).toEqual([]),
    stop: () => running[Symbol.asyncDispose](),
    start: async () => (running = await start()),
  }
  for (const event of events.split(' ')) await actions[event]!()
  expect(await reader.pop({ order })).toEqual([])
  await clock.skip(invisibleTime)
  expect(bodiesOf(await reader.take(1, { order }))).toEqual(['held'])
})
