import process from 'node:process'
import { describeError } from '../../engine/base/errors.ts'
import { counted } from '../../engine/base/printable.ts'
import { sleep } from '../../engine/base/real-timers.ts'
import { PropertyName } from '../../engine/format/message-const.ts'
import { groupConfig } from '../client/admin/group-requests.ts'
import { AdminClient } from '../client/admin/index.ts'
import {
  ClientError,
  type ClientErrorCode,
  type ConsumeFrom,
  LitePullConsumer,
  type Logger,
  type ReceivedMessage,
  SimpleConsumer,
} from '../client/index.ts'
import { LITE_PARENT_ATTRIBUTE } from '../protocol/subscription-group.ts'
import { BROWSING_GROUP } from '../protocol/system-topics.ts'
import { MASTER_ID } from '../protocol/topic-route.ts'
import { clusterOptions } from './cluster-options.ts'
import { ConsumeEnd, type ConsumeUntil } from './consume-end.ts'
import { EXIT_INTERRUPTED } from './exit-codes.ts'
import { warnOfMissingMasters } from './missing-masters.ts'
import { printLine, printMessage, printRow } from './print-message.ts'
import { progressBar, showProgress } from './progress.ts'
import { STOP_SIGNALS } from './stop-signals.ts'
import { printNote } from './terminal.ts'
import { TopicTail } from './topic-tail.ts'
import { lightAdvice, WaitNotice } from './wait-notice.ts'

/** Options of `agena consume`. */
export interface ConsumeArguments {
  readonly namesrv: string
  readonly topic: string
  readonly group?: string
  readonly from: ConsumeFrom
  readonly until?: ConsumeUntil
  readonly tags: string
  readonly liteTopic?: readonly string[]
  readonly liteLag?: boolean
  readonly count?: number
  readonly wait?: boolean
  readonly json?: boolean
}

const ALL = '*'
const POLL_COUNT_MAX = 32
const POLL_MS = 1000
const RETRY_MS = 1000
/** Errors that `--wait` waits out: the name server or the topic does not exist yet. */
const TEMPORARY_ERRORS: readonly ClientErrorCode[] = [
  'CLIENT_NAME_SERVER_UNREACHABLE',
  'CLIENT_TOPIC_NOT_FOUND',
]

/** Prints messages until `count` or `until` is reached, a signal arrives, or the output fails. */
export async function consumeMessages(options: ConsumeArguments): Promise<void> {
  const stop = new AbortController()
  for (const signal of STOP_SIGNALS) process.once(signal, () => stop.abort())
  const notice = new WaitNotice(options)
  await using end = options.until && new ConsumeEnd(options, options.until)
  await using consumer = await startWhenPossible(options, end, notice, stop.signal)
  const printing = { options, notice, end, signal: stop.signal }
  if (consumer instanceof SimpleConsumer) await printLiteTopics(consumer, printing)
  else if (consumer !== undefined) await printQueues(consumer, printing)
  if (end === undefined || !stop.signal.aborted) return
  printNote(`interrupted before the end of ${options.topic}`)
  process.exitCode = EXIT_INTERRUPTED
}

interface Printing {
  readonly options: ConsumeArguments
  readonly notice: WaitNotice
  readonly end: ConsumeEnd | undefined
  readonly signal: AbortSignal
}

async function printQueues(
  consumer: LitePullConsumer,
  { end, notice, options, signal }: Printing,
): Promise<void> {
  const { count = Number.POSITIVE_INFINITY, group, topic } = options
  const tail = group === undefined ? new TopicTail(consumer, options, notice.logger) : undefined
  const isWanted = group === undefined ? filterOf(options) : () => true
  let printedCount = 0
  if (end !== undefined) consumer.stopAt(end.isBeyond)
  const progress = (): string => {
    const share = end?.shareDone(consumer)
    const read = `read ${counted(printedCount, 'message')} of ${topic}`
    return share === undefined ? read : `${progressBar(share)}, ${read}`
  }
  using shown = new DisposableStack()
  if (end !== undefined && process.stderr.isTTY && !process.stdout.isTTY)
    shown.defer(showProgress(process.stderr, progress))
  for (let isIdle = false; !signal.aborted && printedCount < count;) {
    await tail?.follow()
    if (await end?.isReached(consumer, isIdle)) break
    const messages = await consumer.poll(pollOptions(count - printedCount))
    const wanted = messages.filter(isWanted)
    if (!(await printAll(wanted, options))) return
    printedCount += wanted.length
    isIdle = messages.length === 0
    // A filter that drops all messages on the way to the end is no wait.
    notice.afterPoll(consumer, (end === undefined ? wanted : messages).length)
  }
  // The messages of the last poll were printed too, so they count as consumed.
  if (group !== undefined) await consumer.commit()
}

async function printLiteTopics(
  consumer: SimpleConsumer,
  { notice, options, signal }: Printing,
): Promise<void> {
  const { count = Number.POSITIVE_INFINITY, liteTopic = [] } = options
  for (let printedCount = 0; !signal.aborted && printedCount < count;) {
    const messages = await consumer.receive(pollOptions(count - printedCount))
    if (!(await printAll(messages, options))) return
    printedCount += messages.length
    await consumer.ack(messages)
    if (printedCount === 0) notice.ofLiteTopics(liteTopic.includes(ALL))
  }
}

function pollOptions(leftCount: number): { timeoutMs: number; countMax: number } {
  return { timeoutMs: POLL_MS, countMax: Math.min(POLL_COUNT_MAX, leftCount) }
}

/** @returns false if the output has failed. The group then has to get the whole poll again */
async function printAll(
  messages: readonly ReceivedMessage[],
  { json }: ConsumeArguments,
): Promise<boolean> {
  for (const message of messages) if (!(await printMessage(message, json === true))) return false
  return true
}

/** Prints a row for each lite topic and group with a large lag. */
export async function printLiteLags(options: ConsumeArguments): Promise<void> {
  await using admin = new AdminClient(clusterOptions(options.namesrv))
  await warnOfMissingMasters(admin)
  const { lags, liteTopicCount } = await admin.topics.liteStatus(options.topic, options.group)
  const rows = lags.length === 0 ? 'none has a lag' : 'name, group and lag of the largest lags'
  printNote(`lite topics in ${options.topic}: ${liteTopicCount}; ${rows}`)
  for (const lag of lags) {
    if (options.json === true) await printLine(JSON.stringify(lag))
    else await printRow([lag.liteTopic, lag.group, lag.lagCount])
  }
}

/** Undefined when a signal arrives first. */
async function startWhenPossible(
  options: ConsumeArguments,
  end: ConsumeEnd | undefined,
  notice: WaitNotice,
  signal: AbortSignal,
): Promise<LitePullConsumer | SimpleConsumer | undefined> {
  while (!signal.aborted) {
    try {
      await end?.measure()
      return await startConsumer(options, notice.logger)
    } catch (error) {
      if (!(error instanceof ClientError && TEMPORARY_ERRORS.includes(error.code))) throw error
      if (options.wait !== true) {
        const isMissing = error.code === 'CLIENT_TOPIC_NOT_FOUND'
        const advice = (isMissing && lightAdvice(options.topic)) || '--wait waits for it'
        throw new ClientError(error.code, `${describeError(error)} (${advice})`, { cause: error })
      }
      notice.ofError(error)
      // It rejects only when it is aborted, which ends the loop.
      await sleep(RETRY_MS, undefined, { signal }).catch(() => undefined)
    }
  }
  return undefined
}

async function startConsumer(
  options: ConsumeArguments,
  logger: Logger,
): Promise<LitePullConsumer | SimpleConsumer> {
  const { topic, group, from, tags } = options
  const cluster = clusterOptions(options.namesrv)
  if (group !== undefined && options.liteTopic !== undefined) {
    const liteTopics = options.liteTopic.filter((name) => name !== ALL)
    const onEvicted = (name: string) => logger.warn(`another member of ${group} has taken ${name}`)
    return SimpleConsumer.start({
      ...cluster,
      group,
      parentTopic: topic,
      liteTopics,
      onEvicted,
      logger,
    })
  }
  if (group !== undefined) {
    await checkNotBound(options, group, logger)
    const subscriptions = { [topic]: tags }
    return LitePullConsumer.start({ ...cluster, group, subscriptions, consumeFrom: from, logger })
  }
  const consumer = await LitePullConsumer.start({
    ...cluster,
    group: BROWSING_GROUP,
    logger,
    autoCommit: false,
  })
  try {
    const queues = await consumer.fetchQueues(topic)
    await consumer.assign(queues)
    for (const queue of queues) await consumer.seek(queue, from)
  } catch (error) {
    await consumer.close()
    throw error
  }
  return consumer
}

/** Offsets in the parent's queues would hold the log, and no lite consumer would move them. */
async function checkNotBound(
  { namesrv, topic }: ConsumeArguments,
  group: string,
  logger: Logger,
): Promise<void> {
  const cluster = clusterOptions(namesrv)
  // A group's settings need Get, and brokers would log a user with only Sub as rejected.
  if (cluster.credentials.accessKey !== '') return
  const admin = new AdminClient(cluster)
  const isBound = async () => {
    const { brokerDatas } = await admin.topics.route(topic)
    const masters = brokerDatas.flatMap(({ brokerAddrs, brokerName }) => {
      const address = brokerAddrs.get(MASTER_ID)
      return address === undefined ? [] : [{ brokerName, brokerId: MASTER_ID, address }]
    })
    const config = await Promise.any(masters.map((master) => groupConfig(admin, master, group)))
    return config?.attributes?.get(LITE_PARENT_ATTRIBUTE) === topic
  }
  const isRejected = await isBound().catch((error: unknown) => {
    // The consumer waits for a missing server or topic, or reports it.
    if (error instanceof ClientError && TEMPORARY_ERRORS.includes(error.code)) return false
    const cause = error instanceof AggregateError ? (error.errors[0] ?? 'no master runs') : error
    logger.warn(`cannot tell whether group ${group} consumes lite topics: ${describeError(cause)}`)
    return false
  })
  // The close waits for a broker that hangs.
  void admin.close()
  if (!isRejected) return
  const advice = `name them with --lite-topic, or omit -g to read all of ${topic}`
  throw new ClientError('CLIENT_OPTION_INVALID', `group ${group} consumes lite topics: ${advice}`)
}

function filterOf({ liteTopic, tags }: ConsumeArguments): (message: ReceivedMessage) => boolean {
  if (liteTopic === undefined || liteTopic.includes(ALL)) return tagFilter(tags)
  return ({ properties }) => liteTopic.includes(properties.get(PropertyName.LITE_TOPIC) ?? '')
}

/** Returns whether a message has one of the tags in `a || b`; `*` matches all. */
function tagFilter(expression: string): (message: ReceivedMessage) => boolean {
  const tags = new Set(expression.split('||').map((tag) => tag.trim()))
  if (tags.has(ALL) || expression === '') return () => true
  return (message) => message.tags !== undefined && tags.has(message.tags)
}
