/** The settings that a client sends on its telemetry stream, and those that it gets back. */

import { systemClock } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import { LITE_TOPIC_LENGTH_MAX } from '../../../engine/format/light-names.ts'
import type { GroupSettings, Membership } from '../operations.ts'
import { ClientType, filterOf, nameOf, type Settings, timeOf } from '../protocol/messages.ts'
import { Code, StatusError } from '../protocol/status.ts'

/** Names of Java's LanguageCode, by the values of `Language`. */
const LANGUAGES = [
  'OTHER',
  'JAVA',
  'CPP',
  'DOTNET',
  'GO',
  'RUST',
  'PYTHON',
  'PHP',
  'NODE_JS',
  'RUBY',
]
/** The values of RocketMQ's proxy. */
export const RECEIVE_COUNT_MAX = 32
export const LONG_POLLING_MS = 20_000
const PRODUCER_BACKOFF = {
  maxAttempts: 3,
  exponentialBackoff: { initial: timeOf(10), max: timeOf(1000), multiplier: 2 },
}
/** Up to this version, the Node.js client takes the seconds of a back-off for milliseconds. */
const NODE_WITH_WRONG_UNIT = /^1\.0\.[0-8]$/

export function isNodeClient(settings: Settings): boolean {
  return languageOf(settings) === 'NODE_JS'
}

export function kindOf(clientType: number): Pick<Membership, 'isPush' | 'isLite'> {
  const { LITE_PUSH_CONSUMER, LITE_SIMPLE_CONSUMER, PUSH_CONSUMER } = ClientType
  return {
    isPush: clientType === PUSH_CONSUMER || clientType === LITE_PUSH_CONSUMER,
    isLite: clientType === LITE_PUSH_CONSUMER || clientType === LITE_SIMPLE_CONSUMER,
  }
}

/** @throws {StatusError} for a type of client that is not supported */
export function membershipOf(clientId: string, settings: Settings): Membership {
  const { clientType, publishing, subscription } = settings
  if (publishing === null && subscription === null) {
    const message = 'the settings are neither those of a producer nor those of a consumer'
    throw new StatusError(Code.UNRECOGNIZED_CLIENT_TYPE, message)
  }
  return {
    clientId,
    language: languageOf(settings),
    version: settings.userAgent?.version,
    producedTopics: publishing?.topics.map(nameOf) ?? [],
    group: subscription === null ? undefined : nameOf(subscription.group),
    ...kindOf(clientType),
    subscriptions: (subscription?.subscriptions ?? []).map(({ topic, expression }) => ({
      topic: nameOf(topic),
      ...filterOf(expression),
    })),
    subscribedMs: systemClock(),
  }
}

/** The client's own settings, completed by those of the broker. */
export function settingsFor(
  own: Settings,
  group: GroupSettings | undefined,
  bodyBytesMax: number,
): object {
  const shared = { ...own, metric: { on: false } }
  if (group === undefined) {
    const publishing = { ...own.publishing, maxBodySize: bodyBytesMax, validateMessageType: true }
    return { ...shared, publishing, backoffPolicy: PRODUCER_BACKOFF }
  }
  const subscription = {
    ...own.subscription,
    fifo: group.isFifo,
    receiveBatchSize: RECEIVE_COUNT_MAX,
    longPollingTimeout: timeOf(LONG_POLLING_MS),
    liteSubscriptionQuota: group.liteQuota,
    maxLiteTopicSize: group.liteQuota === undefined ? undefined : LITE_TOPIC_LENGTH_MAX,
  }
  const backoffPolicy = { maxAttempts: group.attemptsMax, ...backoffFor(own, group.backoffMs) }
  return { ...shared, subscription, backoffPolicy }
}

/** Python's consumer reads only a list of delays, and that of Node.js only a formula. */
function backoffFor(own: Settings, stepsMs: readonly number[]): object {
  if (!isNodeClient(own)) return { customizedBackoff: { next: stepsMs.map(timeOf) } }
  const initialMs = Math.max(1, stepsMs[0] ?? 0)
  const maxMs = Math.max(initialMs, ...stepsMs)
  const multiplier = (maxMs / initialMs) ** (1 / Math.max(1, stepsMs.indexOf(maxMs)))
  const scale = NODE_WITH_WRONG_UNIT.test(own.userAgent?.version ?? '') ? SECOND_MS : 1
  const [initial, max] = [initialMs, maxMs].map((ms) => timeOf(ms * scale))
  return { exponentialBackoff: { initial, max, multiplier } }
}

function languageOf({ userAgent }: Settings): string {
  return LANGUAGES[userAgent?.language ?? 0] ?? 'OTHER'
}
