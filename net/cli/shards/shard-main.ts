/**
 * The process of one shard, forked by the command. It stops at a signal, when the command tells it
 * to, or when the command is gone.
 */

import process from 'node:process'
import { AgenaError, describeError } from '../../../engine/base/errors.ts'
import { namedStderrLogger } from '../../../engine/base/logger.ts'
import { setInterval } from '../../../engine/base/real-timers.ts'
import { RemoteCalls } from '../../../engine/base/remote-calls.ts'
import type { Broker } from '../../broker/broker.ts'
import type { Coordination, Follower, ShardLink } from '../../broker/sharing/shard-link.ts'
import { EXIT_FAILURE } from '../exit-codes.ts'
import { REPORT_MS } from '../health/reported-health.ts'
import { ignoreOutputErrors, STOP_SIGNALS } from '../stop-signals.ts'
import { ShardError } from './errors.ts'
import type { BrokerCalls, FromShard, ShardSettings, ToShard } from './shard-messages.ts'

const settings = Promise.withResolvers<ShardSettings>()
const stopped = Promise.withResolvers<void>()
const started = Promise.withResolvers<Broker>()
const calls = new RemoteCalls<Coordination>({
  send: (message) => void tell(message),
  otherCode: 'SHARD_FAILED',
})

listenToCommand()
await run(await Promise.race([settings.promise, stopped.promise.then(() => undefined)]))

function listenToCommand(): void {
  calls.offer({
    config: async () => (await started.promise).config,
    configure: async (options) => (await started.promise).configure(options),
    serveMetrics: async () => {
      return (await started.promise).serveWeb({ host: '127.0.0.1', port: 0, routeSets: [] })
    },
  } satisfies BrokerCalls)
  process.on('message', onMessage)
  process.on('disconnect', onCommandGone)
  ignoreOutputErrors()
  for (const signal of STOP_SIGNALS) process.on(signal, () => stopped.resolve())
  // The command may have ended before the listener was there.
  if (!process.connected) onCommandGone()
}

function onCommandGone(): void {
  calls.end(new ShardError('SHARD_FAILED', 'the command of the shards has ended'))
  stopped.resolve()
}

function onMessage(message: ToShard): void {
  if (message.kind === 'start') settings.resolve(message)
  else if (message.kind === 'stop') stopped.resolve()
  else calls.receive(message)
}

async function run(given: ShardSettings | undefined): Promise<void> {
  if (given === undefined) return process.exit(0)
  const broker = await open(given)
  started.resolve(broker)
  reportHealth()
  setInterval(reportHealth, REPORT_MS).unref()
  const { listenAddress, address, port } = broker
  await tell({ kind: 'ready', listenAddress, address, port })
  await stopped.promise
  const { stopServer } = await import('../server-process.ts')
  await stopServer({ server: broker, config: given.config }, undefined, tellFailure)
}

function reportHealth(): void {
  void started.promise.then((broker) =>
    tell({ kind: 'health', checks: broker.healthChecks(), config: broker.config }),
  )
}

function attach(follower: Follower): void {
  calls.offer({
    apply: (update) => follower.apply(update),
    hear: (subject, data) => follower.hear(subject, data),
  } satisfies Follower)
}

/** Loads the broker's code only now, after the listeners that stop this process. */
async function open({ config, name, link, shardPlaces }: ShardSettings): Promise<Broker> {
  const { Broker } = await import('../../broker/broker.ts')
  const { createScanProgress } = await import('../scan-progress.ts')
  const title = name ?? config.brokerName
  const shardLink: ShardLink | undefined = link && { ...link, command: calls.remote, attach }
  const logger = namedStderrLogger(title)
  // The broker passes the link on to its instance. It is no option for programs.
  const extras = {
    logger,
    onScanProgress: createScanProgress(title),
    shardLink,
    shardPlaces,
    onClosed: reportHealth,
  }
  try {
    return await Broker.start(config, extras)
  } catch (error) {
    await tellFailure(error)
    return process.exit(EXIT_FAILURE)
  }
}

function tellFailure(error: unknown): Promise<void> {
  const code = error instanceof AgenaError ? error.code : undefined
  return tell({ kind: 'failed', code, text: describeError(error) })
}

/** Resolves when the command has received the message, or is gone. */
function tell(message: FromShard): Promise<void> {
  return new Promise((resolve) => {
    if (process.connected) process.send?.(message, undefined, undefined, () => resolve())
    else resolve()
  })
}
