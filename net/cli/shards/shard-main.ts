/**
 * The process of one shard, forked by the command. It stops at a signal, when the command tells it
 * to, or when the command is gone.
 */
import process from 'node:process'
import { unreachable } from '../../../engine/base/assert.ts'
import { deferred } from '../../../engine/base/deferred.ts'
import { AgenaError, describeError } from '../../../engine/base/errors.ts'
import { namedStderrLogger } from '../../../engine/base/logger.ts'
import type { Broker } from '../../broker/broker.ts'
import type { TopicConfig } from '../../protocol/topic-config.ts'
import { EXIT_FAILURE } from '../exit-codes.ts'
import { ignoreOutputErrors, STOP_SIGNALS } from '../stop-signals.ts'
import type { FromShard, ShardSettings, ToShard } from './shard-messages.ts'

const settings = deferred<ShardSettings>()
const stopped = deferred<void>()
const started = deferred<Broker>()

listenToCommand()
await run(await Promise.race([settings.promise, stopped.promise.then(() => undefined)]))

function listenToCommand(): void {
  process.on('message', (message: ToShard) => {
    void onMessage(message)
  })
  process.on('disconnect', stopped.resolve)
  ignoreOutputErrors()
  for (const signal of STOP_SIGNALS) process.on(signal, () => stopped.resolve())
  // The command may have ended before the listener was there.
  if (!process.connected) stopped.resolve()
}

async function onMessage(message: ToShard): Promise<void> {
  switch (message.kind) {
    case 'start':
      settings.resolve(message)
      return
    case 'add-topic':
      addTopic(await started.promise, message.topic)
      return
    case 'configure':
      await (await started.promise).configure(message.options)
      return
    case 'stop':
      stopped.resolve()
      return
    default:
      unreachable(message)
  }
}

async function run(given: ShardSettings | undefined): Promise<void> {
  if (given === undefined) return process.exit(0)
  const broker = await open(given)
  // A slave has the topics of its master.
  if (broker.isLeading) {
    broker.onTopicMade((topic) => void tell({ kind: 'topic-made', topic }))
  }
  started.resolve(broker)
  const { listenAddress, address, port } = broker
  await tell({ kind: 'ready', listenAddress, address, port })
  await stopped.promise
  const { stopServer } = await import('../server-process.ts')
  await stopServer(broker)
}

function addTopic(broker: Broker, topic: TopicConfig): void {
  if (broker.isLeading) broker.addTopic(topic)
}

/** Loads the broker's code only now, after the listeners that stop this process. */
async function open({ config, name }: ShardSettings): Promise<Broker> {
  const { Broker } = await import('../../broker/broker.ts')
  const { createScanProgress } = await import('../scan-progress.ts')
  const title = name ?? config.brokerName
  try {
    return await Broker.start(config, {
      logger: namedStderrLogger(title),
      onScanProgress: createScanProgress(title),
    })
  } catch (error) {
    const code = error instanceof AgenaError ? error.code : undefined
    await tell({ kind: 'failed', code, text: describeError(error) })
    return process.exit(EXIT_FAILURE)
  }
}

/** Resolves when the command has received the message, or is gone. */
function tell(message: FromShard): Promise<void> {
  return new Promise((resolve) => {
    if (process.connected) process.send?.(message, undefined, undefined, () => resolve())
    else resolve()
  })
}
