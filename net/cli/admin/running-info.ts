/** Prints and judges the answers of connected consumers, as `mqadmin` does. */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { isPausedIn } from '../../client/consumer/running-info.ts'
import type { ConsumerRunningInfo, ProcessQueueInfo } from '../../protocol/consumer-running-info.ts'
import { compareQueues, type MessageQueue } from '../../protocol/message-queue.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import { format, localDigits, shown } from './java-format.ts'

/** A consumer that began later may not have got its subscription yet. */
const STARTED_MS_MIN = 120_000
/** A listener that takes longer is taken to hang. */
const CONSUMING_MS_MAX = 60_000
const QUEUE_ROW = '%-64s  %-32s  %-4s  %-20s'
const RATES = '%14.2f %14.2f %14.2f %14.2f %18.2f %25d'

/** The lines about one consumer (Java: ConsumerRunningInfo.formatString). */
export function runningInfoLines(info: ConsumerRunningInfo): readonly string[] {
  const queues = info.mqTable.toSorted(([left], [right]) => compareQueues(left, right))
  const rates = [...info.statusTable].map(([topic, rate]) => {
    const { consumeFailedMsgs, consumeFailedTPS, consumeOKTPS, consumeRT, pullRT, pullTPS } = rate
    const times = [pullRT, pullTPS, consumeRT, consumeOKTPS, consumeFailedTPS, consumeFailedMsgs]
    return format(`%-32s  ${RATES}`, topic, ...times)
  })
  return [
    '#Consumer Properties#',
    ...[...info.properties].map(pairLine),
    ...section('Consumer Subscription'),
    ...info.subscriptionSet.map(({ classFilterMode, subString, topic }, at) => {
      const row = '%03d Topic: %-40s ClassFilter: %-8s SubExpression: %s'
      return format(row, at + 1, topic, classFilterMode, subString)
    }),
    ...section('Consumer Offset'),
    format(QUEUE_ROW, '#Topic', '#Broker Name', '#QID', '#Consumer Offset'),
    ...queues.map(([queue, { commitOffset }]) =>
      format('%-32s  %-32s  %-4d  %-20d', ...placeOf(queue), commitOffset),
    ),
    ...section('Consumer MQ Detail'),
    format(QUEUE_ROW, '#Topic', '#Broker Name', '#QID', '#ProcessQueueInfo'),
    ...queues.map(([queue, state]) => format(QUEUE_ROW, ...placeOf(queue), stateText(state))),
    ...section('Consumer Pop Detail'),
    format('%-32s  %-32s  %-4s  %-20s', '#Topic', '#Broker Name', '#QID', '#ProcessQueueInfo'),
    ...section('Consumer RT&TPS'),
    format(
      '%-64s  %14s %14s %14s %14s %18s %25s',
      '#Topic',
      '#Pull RT',
      '#Pull TPS',
      '#Consume RT',
      '#ConsumeOK TPS',
      '#ConsumeFailed TPS',
      '#ConsumeFailedMsgsInHour',
    ),
    ...rates,
    ...section('User Consume Info'),
    ...[...info.userConsumerInfo].map(pairLine),
    ...(info.jstack === undefined
      ? []
      : [...section('Consumer jstack'), ...info.jstack.split('\n')]),
  ]
}

/** Whether all consumers of a group have the same subscription (Java: analyzeSubscription). */
export function haveSameSubscription(infos: readonly ConsumerRunningInfo[]): boolean {
  const [first, ...others] = infos
  if (first === undefined || !isPush(first)) return true
  const startedMs = Number(first.properties.get('PROP_CONSUMER_START_TIMESTAMP'))
  if (systemClock() - startedMs <= STARTED_MS_MIN) return true
  const wanted = subscriptionText(first)
  return others.every((info) => subscriptionText(info) === wanted)
}

/** Queues in which a consumer seems to hang, a line for each (Java: analyzeProcessQueue). */
export function stuckQueues(clientId: string, info: ConsumerRunningInfo): readonly string[] {
  if (!isPush(info)) return []
  const isOrdered = info.properties.get('PROP_CONSUMEORDERLY') === 'true'
  return info.mqTable.flatMap(([queue, state]) => {
    if (isPausedIn(info, queue)) return []
    const problem = isOrdered ? lockProblem(state) : delayProblem(state)
    return problem === undefined ? [] : [`${clientId} ${queueText(queue)} ${problem}`]
  })
}

/** Whether messages are pushed to the consumer's listener. */
export function isPush({ properties }: ConsumerRunningInfo): boolean {
  return properties.get('PROP_CONSUME_TYPE') === 'CONSUME_PASSIVELY'
}

/** Java: MessageQueue.toString. */
export function queueText({ brokerName, queueId, topic }: MessageQueue): string {
  return `MessageQueue [topic=${topic}, brokerName=${brokerName}, queueId=${queueId}]`
}

function lockProblem(state: ProcessQueueInfo): string | undefined {
  const { droped: isDropped, lastLockTimestamp, locked, tryUnlockTimes } = state
  if (!locked) return `can't lock for a while, ${systemClock() - lastLockTimestamp}ms`
  if (!isDropped || tryUnlockTimes === 0) return undefined
  return `unlock ${tryUnlockTimes} times, still failed`
}

function delayProblem(state: ProcessQueueInfo): string | undefined {
  const delayMs = systemClock() - state.lastConsumeTimestamp
  if (delayMs <= CONSUMING_MS_MAX || state.cachedMsgCount === 0) return undefined
  return `can't consume for a while, maybe blocked, ${delayMs}ms`
}

function subscriptionText({ subscriptionSet }: ConsumerRunningInfo): string {
  // Only remoting clients name their retry topic.
  const own = subscriptionSet.filter(({ topic }) => !topic.startsWith(RETRY_PREFIX))
  const texts = own.map(({ expressionType, subString, topic }) => {
    return [topic, expressionType, subString].join(' ')
  })
  return texts.sort().join('\n')
}

function section(title: string): readonly string[] {
  return ['', '', `#${title}#`]
}

function pairLine([name, value]: readonly [string, string]): string {
  return format('%-40s: %s', name, value)
}

function placeOf({ brokerName, queueId, topic }: MessageQueue): readonly [string, string, number] {
  return [topic, brokerName, queueId]
}

/** Java: ProcessQueueInfo.toString. */
function stateText(state: ProcessQueueInfo): string {
  const fields = {
    commitOffset: state.commitOffset,
    cachedMsgMinOffset: state.cachedMsgMinOffset,
    cachedMsgMaxOffset: state.cachedMsgMaxOffset,
    cachedMsgCount: state.cachedMsgCount,
    cachedMsgSizeInMiB: state.cachedMsgSizeInMiB,
    transactionMsgMinOffset: state.transactionMsgMinOffset,
    transactionMsgMaxOffset: state.transactionMsgMaxOffset,
    transactionMsgCount: state.transactionMsgCount,
    locked: state.locked,
    tryUnlockTimes: state.tryUnlockTimes,
    lastLockTimestamp: localDigits(state.lastLockTimestamp),
    droped: state.droped,
    lastPullTimestamp: localDigits(state.lastPullTimestamp),
    lastConsumeTimestamp: localDigits(state.lastConsumeTimestamp),
  }
  const texts = Object.entries(fields).map(([name, value]) => `${name}=${shown(value)}`)
  return `ProcessQueueInfo [${texts.join(', ')}]`
}
