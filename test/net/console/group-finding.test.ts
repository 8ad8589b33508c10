/** Each cause is named when the facts prove it, and never otherwise. */
import { describe, expect, it } from 'vitest'
import type { Finding } from '../../../net/console/answers.ts'
import type {
  ConsumerFacts,
  GroupFacts,
  Inspection,
} from '../../../net/console/verdict/group-facts.ts'
import { causeOf, groupFinding } from '../../../net/console/verdict/group-finding.ts'
import { delayingLimit } from '../../../net/console/watch/consume-limits.ts'
import {
  consumerWith,
  factsWith,
  heldWith,
  inspectionWith,
  NOW_MS,
  silentConsumer,
} from './group-facts.ts'

const MOVING = { unmovedMs: 2000, pace: { arrives: 800, consumes: 240 } }
const MINUTE_MS = 60_000
const JOINED = NOW_MS - 12_000

function codeWith(
  consumers: readonly ConsumerFacts[],
  changes: Partial<GroupFacts> = {},
  inspection: Partial<Inspection> = {},
) {
  return causeOf(
    factsWith({ inspection: inspectionWith({ consumers, ...inspection }), ...changes }),
  )?.code
}

describe('the cause of a group that is behind', () => {
  it.each([
    ['switched-off', { isEnabled: false }],
    ['topic-not-readable', { isReadable: false }],
    ['queue-not-read', { readQueueCount: 3 }],
    ['nobody-connected', { consumers: [], readQueueCount: 4 }],
    ['not-connected-to-broker', { consumers: [], otherBrokers: ['broker-b'] }],
  ])('is %s when only the broker knows it', (code, inspection) => {
    expect(causeOf(factsWith({ inspection: inspectionWith(inspection) }))?.code).toBe(code)
  })

  it.each([
    ['silent-consumer', [consumerWith({ held: undefined }), silentConsumer('10.0.0.8@1')]],
    ['dividing-queues', [consumerWith({ held: undefined, startedMs: JOINED })]],
    ['nobody-subscribes', [consumerWith({ held: undefined, topics: ['Payments'] })]],
    [
      'subscriptions-differ',
      [consumerWith({ held: undefined }), consumerWith({ held: undefined, topics: ['Payments'] })],
    ],
    [
      'same-client-id',
      [consumerWith({ held: undefined }), consumerWith({ held: undefined }, { host: '10.0.0.8' })],
    ],
    ['queue-not-taken', [consumerWith({ held: undefined })]],
  ])('is %s when no consumer has the queue', (code, consumers) => {
    expect(codeWith(consumers)).toBe(code)
  })

  it.each([
    ['lock-lost', { isOrderly: true, held: heldWith({ isLocked: false }) }],
    ['message-fails-in-order', { isOrderly: true, succeededPerSecond: 0, failedPerSecond: 1 }],
    [
      'listener-busy',
      { succeededPerSecond: 0, held: heldWith({ lastConsumedMs: NOW_MS - 14 * MINUTE_MS }) },
    ],
    ['paused', { succeededPerSecond: 0, held: heldWith({ lastConsumedMs: 0, isPaused: true }) }],
    ['one-message-busy', { held: heldWith({ firstCached: 100 }) }],
    ['takes-nothing', { pulledPerSecond: 0, held: heldWith({ cachedCount: 0 }) }],
    ['most-fail', { failedPerSecond: 90 }],
  ])('is %s when the consumer of the queue shows it', (code, answer) => {
    expect(codeWith([consumerWith(answer)])).toBe(code)
  })

  it.each([false, true])(
    'is no stall while other topics are completed (orderly: %s)',
    (isOrderly) => {
      const held = heldWith({ firstCached: 100, lastConsumedMs: NOW_MS - 19 * MINUTE_MS })
      const listener = { finishedPerSecond: 1, lastConsumedMs: NOW_MS - 500 }
      const consumer = consumerWith({ held, isOrderly, listener, succeededPerSecond: 0 })
      expect(codeWith([consumer])).toBe('one-message-busy')
      expect(codeWith([consumer], { unmovedMs: 5_000 })).toBeUndefined()
    },
  )

  it('is too-slow when the group moves, but less than arrives', () => {
    expect(codeWith([consumerWith()], MOVING)).toBe('too-slow')
  })

  it.each([
    ['was not seen to move', { hasMoved: false }],
    ['has not moved since its message came', { behindMs: 17_000, unmovedMs: 14_000 }],
  ])('says nothing of speed while the queue %s', (_, queue) => {
    const failing = consumerWith({ isOrderly: true, failedPerSecond: 20 })
    expect(codeWith([consumerWith()], { ...MOVING, ...queue })).toBeUndefined()
    expect(codeWith([failing], { ...MOVING, ...queue })).toBeUndefined()
    const faster = factsWith({ ...MOVING, ...queue, pace: { arrives: 1, consumes: 50 } })
    expect(textOf(groupFinding(faster))).not.toContain('catch')
  })

  it('is rate-limited when a limit delays a consumer that could take more', () => {
    const limited = { limitedBy: 'Topic:Orders' }
    const idle = consumerWith({ pulledPerSecond: 0, held: heldWith({ cachedCount: 0 }) })
    expect(codeWith([consumerWith()], MOVING, limited)).toBe('rate-limited')
    expect(codeWith([idle], {}, limited)).toBe('rate-limited')
    const busy = consumerWith({ held: heldWith({ cachedCount: 900 }) })
    expect(codeWith([busy], MOVING, limited)).toBe('too-slow')
    expect(codeWith([], {}, limited)).toBe('nobody-connected')
    const ofOtherQueue = { inspection: undefined, topicInspection: inspectionWith(limited) }
    expect(causeOf(factsWith({ ...MOVING, ...ofOtherQueue }))?.code).toBe('rate-limited')
  })

  it('is a limit only while its count of delayed requests grows', () => {
    const traffic = { lastSecondMessages: 0, lastSecondBytes: 0, rejectedCount: 0 }
    const reading = (delayedCount: number) => [
      { resource: 'Group:billing', direction: 'consume' as const, delayedCount, ...traffic },
    ]
    expect(delayingLimit(reading(5), reading(6))).toBe('Group:billing')
    expect(delayingLimit(reading(5), reading(5))).toBeUndefined()
    expect(delayingLimit([], reading(5))).toBeUndefined()
  })
})

describe('no cause is named', () => {
  it('before the consumers were asked', () => {
    expect(causeOf(factsWith({ inspection: undefined }))).toBeUndefined()
  })

  it('when a consumer that is unknown to the brokers moves the group', () => {
    expect(codeWith([], MOVING)).toBeUndefined()
    expect(codeWith([], { pace: undefined, deliveredPerSecond: 3 })).toBeUndefined()
  })

  it('for a queue that a consumer may have without listing it', () => {
    const pulls = consumerWith({ held: undefined, listsQueues: false })
    expect(codeWith([pulls])).toBeUndefined()
    expect(codeWith([consumerWith({ held: undefined })], {}, { isComplete: false })).toBeUndefined()
  })

  it('while a listener works, however long its queue is', () => {
    expect(
      codeWith([consumerWith({ succeededPerSecond: 0.1 })], { pace: undefined }),
    ).toBeUndefined()
  })

  it('for the first seconds of a consumer', () => {
    const held = heldWith({ lastConsumedMs: JOINED })
    const fresh = { startedMs: JOINED, succeededPerSecond: 0, pulledPerSecond: 0, held }
    const changes = { pace: undefined, unmovedMs: 0 }
    expect(codeWith([consumerWith(fresh)], changes)).toBeUndefined()
  })

  it('when the group catches up by itself', () => {
    const pace = { arrives: 100, consumes: 500 }
    const finding = groupFinding(factsWith({ pace, unmovedMs: 1000 }))
    expect(finding?.isUrgent).toBe(false)
    expect(textOf(finding)).toBe(
      'billing has a lag of 14 minutes on Orders and will catch up in about 22 seconds.',
    )
  })

  it('for a group whose consumers keep their own offsets', () => {
    const inspection = inspectionWith({ isBroadcast: true })
    expect(groupFinding(factsWith({ inspection }))).toBeUndefined()
  })
})

describe('the sentence', () => {
  it('has the trouble and its cause', () => {
    const inspection = inspectionWith({ consumers: [] })
    expect(textOf(groupFinding(factsWith({ inspection })))).toBe(
      'billing has a lag of 14 minutes on Orders: no consumer is connected.',
    )
  })

  it('is not urgent for a group that nobody has used for days', () => {
    const inspection = inspectionWith({ consumers: [] })
    const behindMs = 12 * 24 * 60 * MINUTE_MS
    expect(groupFinding(factsWith({ inspection, behindMs }))?.isUrgent).toBe(false)
  })
})

function textOf(finding: Finding | undefined) {
  const pieces = finding?.says ?? []
  return pieces
    .map((piece) => (typeof piece === 'string' ? piece : 'text' in piece ? piece.text : '…'))
    .join('')
}
