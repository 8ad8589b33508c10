/** Each cause for a popped queue is named when its broker proves it, and never otherwise. */
import { expect, test } from 'vitest'
import type { PopState } from '../../../net/client/admin/index.ts'
import type { GroupFacts } from '../../../net/console/verdict/group-facts.ts'
import { causeOf, groupFinding } from '../../../net/console/verdict/group-finding.ts'
import { consumerWith, factsWith, inspectionWith } from './group-facts.ts'
import { textOf } from './live-view.ts'

const MINUTE_MS = 60_000
const MOVING = { unmovedMs: 1_000, pace: { arrives: 800, consumes: 240 } }
const NOBODY = { inspection: inspectionWith({ consumers: [] }) }
const HELD = { failedCount: 0, heldMs: 13 * MINUTE_MS, invisibleMs: 2 * MINUTE_MS }
const FRESH = { ...HELD, heldMs: 200 }
const VISIBLE = { ...HELD, invisibleMs: 0 }

/** The group is 14 minutes behind. Its consumer lists no queue as its own. */
function popping(pop: Partial<PopState>, changes: Partial<GroupFacts> = {}): GroupFacts {
  const state = { committedOffset: 90, isOrderly: false, oldest: undefined, ...pop }
  const consumers = [consumerWith({ held: undefined, queueCount: 0 })]
  const facts = factsWith({ inspection: inspectionWith({ consumers }), ...changes })
  const pullOffset = facts.queue.consumerOffset + (state.oldest === undefined ? 0 : 2)
  return { ...facts, queue: { ...facts.queue, pullOffset, pop: state } }
}

test.each<[string | undefined, Partial<PopState>, Partial<GroupFacts>]>([
  ['unacknowledged', { oldest: HELD }, {}],
  ['unacknowledged', { oldest: HELD }, MOVING],
  ['unacknowledged', { oldest: HELD }, NOBODY],
  ['too-slow', { oldest: { ...HELD, heldMs: MINUTE_MS } }, MOVING],
  ['unacknowledged-in-order', { oldest: { ...HELD, heldMs: MINUTE_MS }, isOrderly: true }, {}],
  ['too-slow', { oldest: { ...FRESH, failedCount: 1 }, isOrderly: true }, MOVING],
  ['message-fails-in-order', { oldest: { ...FRESH, failedCount: 3 }, isOrderly: true }, {}],
  ['nobody-connected', { oldest: { ...VISIBLE, failedCount: 3 }, isOrderly: true }, NOBODY],
  ['not-popping', { oldest: VISIBLE, isOrderly: true }, {}],
  ['not-popping', {}, {}],
  ['too-slow', {}, MOVING],
  ['nobody-connected', {}, NOBODY],
  ['switched-off', { oldest: HELD }, { inspection: inspectionWith({ isEnabled: false }) }],
  [undefined, { oldest: FRESH }, {}],
  [undefined, { oldest: FRESH }, NOBODY],
  [undefined, {}, { unmovedMs: 5_000 }],
])('the cause is %s in case %#', (code, pop, changes) => {
  expect(causeOf(popping(pop, changes))?.code).toBe(code)
})

test('names the unacknowledged message, which is urgent only while others wait', () => {
  const facts = popping({ oldest: HELD })
  const finding = groupFinding(facts)!
  expect(textOf(finding.says)).toMatch(/: a message that was popped 13 minutes ago is not ack/)
  expect(textOf(finding.detail)).toMatch(/offset 90 of queue 3, .* has 2 messages in flight/)
  expect(finding.steps[0]!.to).toBe('/messages?topic=Orders&at=broker-a%3A3%3A90')
  expect(finding.isUrgent).toBe(true)
  const queue = { ...facts.queue, brokerOffset: facts.queue.pullOffset }
  expect(groupFinding({ ...facts, queue })!.isUrgent).toBe(false)
})
