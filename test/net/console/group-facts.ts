import type {
  ConsumerAnswer,
  ConsumerFacts,
  GroupFacts,
  HeldQueue,
  Inspection,
} from '../../../net/console/verdict/group-facts.ts'

export const NOW_MS = 1_800_000_000_000
const MINUTE_MS = 60_000
const QUEUE = { topic: 'Orders', brokerName: 'broker-a', queueId: 3 }

/** A group that is 14 minutes behind and does not move, with nothing else known. */
export function factsWith(changes: Partial<GroupFacts> = {}): GroupFacts {
  return {
    group: 'billing',
    atMs: NOW_MS,
    queue: {
      ...QUEUE,
      brokerOffset: 9000,
      consumerOffset: 100,
      pullOffset: 100,
      lastTimestampMs: NOW_MS - 15 * MINUTE_MS,
    },
    behindMs: 14 * MINUTE_MS,
    unmovedMs: 40_000,
    hasMoved: true,
    waitingCount: 8900,
    pace: { arrives: 10, consumes: 0 },
    deliveredPerSecond: 0,
    inspection: inspectionWith(),
    topicInspection: undefined,
    ...changes,
  }
}

/** One healthy consumer that has the queue. */
export function inspectionWith(changes: Partial<Inspection> = {}): Inspection {
  return {
    isEnabled: true,
    isReadable: true,
    limitedBy: undefined,
    isBroadcast: false,
    isComplete: true,
    consumers: [consumerWith()],
    otherBrokers: [],
    ...changes,
  }
}

export function consumerWith(
  answer: Partial<ConsumerAnswer> = {},
  consumer: Partial<ConsumerFacts> = {},
): ConsumerFacts {
  const { failedPerSecond = 0, held = heldWith(), succeededPerSecond = 10 } = answer
  const finishedPerSecond = succeededPerSecond + failedPerSecond
  return {
    clientId: '10.0.0.7@1',
    host: '10.0.0.7',
    answer: {
      startedMs: NOW_MS - 60 * MINUTE_MS,
      listsQueues: true,
      isOrderly: false,
      topics: ['Orders', '%RETRY%billing'],
      held: heldWith(),
      queueCount: 4,
      pulledPerSecond: 10,
      succeededPerSecond: 10,
      failedPerSecond: 0,
      callMs: 12,
      listener: { finishedPerSecond, lastConsumedMs: held.lastConsumedMs },
      ...answer,
    },
    ...consumer,
  }
}

/** A consumer that did not answer. */
export function silentConsumer(clientId = '10.0.0.7@1'): ConsumerFacts {
  return { clientId, host: clientId.replace(/@.*/, ''), answer: undefined }
}

export function heldWith(changes: Partial<HeldQueue> = {}): HeldQueue {
  const lastConsumedMs = NOW_MS - 500
  return {
    cachedCount: 20,
    firstCached: 120,
    isLocked: true,
    isPaused: false,
    lastConsumedMs,
    ...changes,
  }
}
