/**
 * Runs a server until it is told to stop:
 *
 *   start ──▶ ready line ──▶ SIGTERM, SIGINT, SIGHUP ──▶ drain, flush ──▶ exit 0
 *                                    │ again                     │ too slow
 *                                    ▼                           ▼
 *                                 exit 130                    exit 1
 *
 * With a settings file, SIGHUP makes the server read it again, unless its terminal closes.
 */

import process from 'node:process'
import { describeError } from '../../engine/base/errors.ts'
import type { Closable, Lifecycle } from '../../engine/base/lifecycle.ts'
import { isLogJson, stderrLogger } from '../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import { AGENA_VERSION } from '../../engine/base/version.ts'
import { STORE_DEFAULTS } from '../../engine/store/store-options.ts'
import type { BrokerConfig } from '../broker/options/broker-options.ts'
import { type HealthCheck, STARTING, STOPPING } from '../protocol/health.ts'
import { EXIT_FAILURE, EXIT_INTERRUPTED } from './exit-codes.ts'
import { reportFailure } from './failure.ts'
import { HangUps } from './hang-ups.ts'
import { noteLocalServers } from './health/local-servers.ts'
import type { ProbeArguments } from './health/probe-arguments.ts'
import type { Probes } from './health/probes.ts'
import { beginLog, type LogArguments } from './log-arguments.ts'
import { openServiceManager } from './service-manager.ts'
import { type ReloadOutcome, reloadFile } from './settings-reload.ts'
import { ignoreOutputErrors, STOP_SIGNALS, type StopSignal } from './stop-signals.ts'

/** A running server, and the texts to print. */
export interface ServerProcess {
  readonly server: Lifecycle
  /** Names and values of the ready line, in order. */
  readonly facts: Readonly<Record<string, string>>
  /** Lines for standard error, with the next steps for people. */
  readonly hints: readonly string[]
  /** The checks of all its servers, for the HTTP probes. @default none */
  readonly healthChecks?: () => readonly HealthCheck[]
  /** Reads the file of `-c` again, see {@link reloadFile}. @default there is none */
  readonly reload?: () => Promise<ReloadOutcome>
  /** Opens a client of the server after the ready line, which must not wait for it.
   *  @default nothing */
  readonly openBeside?: () => Promise<Beside | undefined>
  /** The settings of its brokers, which limit the time of a stop. @default it has no store */
  readonly config?: Pick<BrokerConfig, 'shutdownTimeoutMs' | 'store'>
}

export interface CheckedServer {
  healthChecks(): readonly HealthCheck[]
}

/** A client of the server that closes before it. */
export interface Beside extends Closable {
  /** A line for people. */
  readonly hint: string
}

export interface ServerArguments extends LogArguments, ProbeArguments {
  /** Path of the settings file. */
  readonly config?: string
}

const LOOPBACK = '127.0.0.1'
/** Longest wait for requests in progress. A store is flushed in any case. */
const DRAIN_MS_MAX = 3500
/** Longest stop of a server without a store. */
const STORELESS_STOP_MS = 5000
const TIMER_MS_MAX = 2 ** 31 - 1

/**
 * Starts a server, prints the ready line, and stops the server at a signal.
 * @param start gets a function that reports the health at once, before the event loop blocks
 * @throws the error of `start`, or the reason why the server ended without a signal
 */
export async function runServer(
  start: (reportHealth: () => void) => Promise<ServerProcess>,
  given: ServerArguments = {},
): Promise<void> {
  ignoreOutputErrors()
  beginLog(given)
  const { config: path } = given
  const hangUps = path === undefined ? undefined : new HangUps()
  const stopped = stopSignal(hangUps)
  let checks = (): readonly HealthCheck[] => [STARTING]
  const probes = await openProbes(given, () => checks())
  const started = await start(() => probes?.report())
  const { server, hints, openBeside, reload, healthChecks = () => [] } = started
  const facts = { ...started.facts, ...(probes && { health: probes.address }) }
  checks = healthChecks
  probes?.report()
  stderrLogger.info(`Agena ${AGENA_VERSION} runs on Node.js ${process.versions.node}`)
  noteLocalServers(facts, stderrLogger)
  const manager = await openServiceManager()
  manager?.ready(factsText(facts))
  process.stdout.write(`${readyLine(facts)}\n`)
  const beside = await openBeside?.()
  if (beside !== undefined) showHint(beside.hint)
  if (!isLogJson()) for (const hint of hints) showHint(hint)
  if (path !== undefined && reload !== undefined) {
    hangUps?.begin(async () => {
      manager?.reloading()
      await reloadFile(path, reload)
      manager?.ready()
    })
  }
  const first = await Promise.race([stopped, server.closed.then(endedByItself)])
  checks = () => [STOPPING]
  probes?.report()
  manager?.stopping()
  tell(`${first}, stopping`)
  await stopServer(started, beside)
}

/** They end with the process. Without `--health-port`, their code is not loaded. */
async function openProbes(
  { healthHost, healthPort: port, host }: ProbeArguments,
  checks: () => readonly HealthCheck[],
): Promise<Probes | undefined> {
  if (port === undefined) return undefined
  const { Probes } = await import('./health/probes.ts')
  return Probes.open({ host: healthHost || host || LOOPBACK, port, checks, logger: stderrLogger })
}

function showHint(hint: string): void {
  if (isLogJson()) stderrLogger.info(hint)
  else process.stderr.write(`${hint}\n`)
}

/** Writes a line for people, or an object where standard error gets those. */
function tell(message: string): void {
  if (isLogJson()) stderrLogger.info(message)
  else process.stderr.write(`agena: ${message}\n`)
}

/** `agena ready namesrv=… pid=… in=… ms`. */
function readyLine(facts: Readonly<Record<string, string>>): string {
  const text = factsText({ ...facts, pid: String(process.pid) })
  return `agena ready ${text} in=${Math.round(performance.now())} ms`
}

function factsText(facts: Readonly<Record<string, string>>): string {
  return Object.entries(facts)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ')
}

/**
 * Resolves with the first stop signal, even during the start. A second one ends the process at
 * once, except SIGHUP: a closed terminal, and the shell in it, may send that several times.
 */
function stopSignal(hangUps: HangUps | undefined): Promise<StopSignal> {
  return new Promise((resolve) => {
    let count = 0
    const onSignal = (signal: StopSignal): void => {
      count += 1
      if (count > 1 && signal !== 'SIGHUP') process.exit(EXIT_INTERRUPTED)
      resolve(signal)
    }
    for (const signal of STOP_SIGNALS) {
      const isReload = signal === 'SIGHUP' && hangUps !== undefined
      process.on(signal, isReload ? () => hangUps.receive(() => onSignal(signal)) : onSignal)
    }
  })
}

function endedByItself(reason: Error | undefined): never {
  throw reason ?? new Error('the server ended by itself')
}

function stopLimitOf(config: ServerProcess['config']): { ms: number; source: string } {
  if (config === undefined) return { ms: STORELESS_STOP_MS, source: '' }
  const { shutdownTimeoutMs: ms, store } = config
  if (!store.tier) return { ms, source: ' (shutdownTimeoutMs)' }
  const uploadMs = store.tierTimeoutMs ?? STORE_DEFAULTS.tierTimeoutMs
  return {
    ms: Math.min(ms + uploadMs, TIMER_MS_MAX),
    source: ' (shutdownTimeoutMs + tierTimeoutMs)',
  }
}

/** Closes the server and ends the process: at the time limit at once, which a store survives. */
export async function stopServer(
  { server, config }: Pick<ServerProcess, 'server' | 'config'>,
  beside?: Closable,
  report: (error: unknown) => Promise<void> | void = reportFailure,
): Promise<void> {
  const limit = stopLimitOf(config)
  const drainTimer = setTimeout(() => {
    // Brokers limit their waits for clients themselves.
    if (config !== undefined && server.status !== 'open') return
    // It ends as the call of `close` does.
    void Promise.allSettled([
      server.destroy(new Error(`work in progress took longer than ${DRAIN_MS_MAX} ms`)),
    ])
  }, DRAIN_MS_MAX)
  const endTimer = setTimeout(() => {
    tell(`the stop took longer than ${limit.ms} ms${limit.source}, ending it`)
    process.exit(EXIT_FAILURE)
  }, limit.ms)
  try {
    await beside?.close()
    await server.close()
  } catch (error) {
    await report(error)
    process.exit(EXIT_FAILURE)
  } finally {
    clearTimeout(drainTimer)
    clearTimeout(endTimer)
  }
  const reason = await server.closed
  if (reason !== undefined) tell(describeError(reason))
  // The server is closed; nothing else may keep the process alive.
  process.exit(0)
}
