/**
 * After any change by request, RocketMQ writes all its settings into its file (Configuration).
 * Nobody has chosen most of these values, so they deserve no warning.
 */
import type { JavaProperty } from '../protocol/java-properties.ts'
import { JAVA_KEYS } from './java-keys.ts'

/** Defaults of RocketMQ 4.9.7 for the settings that 5.5 has removed or changed. */
export const JAVA_4_KEYS: ReadonlyMap<string, string> = new Map([
  ['autoDeleteUnusedStats', 'false'],
  ['commercialBigCount', '1'],
  ['commercialEnable', 'true'],
  ['commercialTimerCount', '1'],
  ['commercialTransCount', '1'],
  ['filterServerNums', '0'],
  ['haSlaveFallbehindMax', '268435456'],
  ['isEnableBatchPush', 'false'],
  ['maxDelayTime', '40'],
])

/** Settings that RocketMQ lacks, with the value that gives its behavior. */
export const JAVA_BEHAVIOR: ReadonlyMap<string, string> = new Map([
  ['keepUnconsumedMessages', 'false'],
])

/** RocketMQ computes these from its machine, or from other settings. */
const COMPUTED_KEYS: ReadonlySet<string> = new Set([
  'bitMapLengthConsumeQueueExt',
  'clientCallbackExecutorThreads',
  'endTransactionThreadPoolNums',
  'heartbeatThreadPoolNums',
  'litePullMessageThreadPoolNums',
  'processReplyMessageThreadPoolNums',
  'pullMessageThreadPoolNums',
  'putMessageFutureThreadPoolNums',
  'queryMessageThreadPoolNums',
  'rocketmqHome',
  'sendMessageThreadPoolNums',
])
/** Every file that RocketMQ has written has these. */
const WRITTEN_KEYS = ['rocketmqHome', 'serverOnewaySemaphoreValue']

/** Whether RocketMQ would have this value without this line of the file. */
export function isJavaDefault(
  { key, value }: JavaProperty,
  file: readonly JavaProperty[],
): boolean {
  if (COMPUTED_KEYS.has(key)) {
    return WRITTEN_KEYS.every((written) => file.some((property) => property.key === written))
  }
  return [JAVA_KEYS, JAVA_4_KEYS].some((defaults) => defaults.get(key) === value.trim())
}
