/**
 * The health of a server, as a list of checks. GET_HEALTH, the HTTP probes, the metrics and the
 * console all show this list. Servers answer GET_HEALTH to everybody, also without a signature.
 */
import type { StoreErrorCode } from '../../engine/base/errors.ts'
import { SECOND_MS } from '../../engine/base/units.ts'
import type { Expiry } from '../remoting/tls/certificate-expiry.ts'
import { HEALTH_CODES, type HealthCode, listedCodeOf } from './health-codes.ts'
import { boolean, int32, list, object, type ShapeOf, text, withDefault } from './json-shape.ts'

/** One thing that a server should be able to do. */
export interface HealthCheck {
  /** `store`, `registration`, `master` … */
  readonly name: string
  readonly isHealthy: boolean
  /** False when this failure keeps the server from its work: for a master, acknowledging sends. */
  readonly isReady: boolean
  /** Whether a restart of the server may help. */
  readonly needsRestart: boolean
  /** Why it fails, such as `REPLICAS_TOO_FEW` or the code of a store's error; empty otherwise. */
  readonly code: string
  /** What it does, or why it does not: a predicate such as `accepts messages`. */
  readonly text: string
}

export const HealthChecks = list(
  object({
    name: text,
    isHealthy: boolean,
    isReady: boolean,
    needsRestart: boolean,
    code: withDefault(text, ''),
    text,
  }),
)

/** Brokers of one name that should be registered. */
const ExpectedGroup = object({ brokerName: text, count: int32 })
export type ExpectedGroup = ShapeOf<typeof ExpectedGroup>

/** The body of the response. */
export const Health = object({
  /** The broker's; empty for a name server. */
  brokerName: text,
  /** Of Agena; empty before 0.2.0. */
  version: withDefault(text, ''),
  checks: HealthChecks,
  /** The brokers that this server knows to belong to the cluster. */
  expected: list(ExpectedGroup),
  /** Of a broker: the members of its topics' layouts that have no master. */
  awaitedBrokers: list(text),
  /** Of a shard: the ports of all shards of its command. */
  shardPorts: list(int32),
  /** Of a name server: the brokers to which its routes allow no sends. */
  readOnlyBrokers: list(text),
  /** Of a name server: whether one command runs it and its brokers. */
  hasOwnBrokers: boolean,
})
export type Health = ShapeOf<typeof Health>

/** The members of {@link Health} that only some servers have. */
export const NO_DETAILS = {
  brokerName: '',
  expected: [],
  awaitedBrokers: [],
  shardPorts: [],
  readOnlyBrokers: [],
  hasOwnBrokers: false,
} satisfies Partial<Health>

export function passing(name: string, predicate: string): HealthCheck {
  return { name, isHealthy: true, isReady: true, needsRestart: false, code: '', text: predicate }
}

/** A failure with the impact that {@link HEALTH_CODES} gives its code. */
export function failing(name: string, code: HealthCode, predicate: string): HealthCheck {
  const { impact } = HEALTH_CODES[code]
  const probes = { isReady: impact === 'none', needsRestart: impact === 'fatal' }
  return { name, isHealthy: false, ...probes, code, text: predicate }
}

/** The mild form of a failure, in spite of which the server does its work. */
export function degraded(name: string, code: HealthCode, predicate: string): HealthCheck {
  return { ...failing(name, code, predicate), isReady: true }
}

/** A failure with the code of an error, which may have no row of its own. */
export function failingWith(
  name: 'store' | 'tier',
  code: StoreErrorCode,
  predicate: string,
): HealthCheck {
  return { ...failing(name, listedCodeOf(name, code) ?? 'STORE_IO_FAILED', predicate), code }
}

export const STARTING = failing('server', 'SERVER_STARTING', 'is starting, or recovering its store')
export const STOPPING = failing('server', 'SERVER_STOPPING', 'is stopping')

/** Silence after which clients have timed out, and after which only a restart is left. */
const UNREADY_AFTER_MS = 3_000
const DEAD_AFTER_MS = 15_000

/**
 * Only a failing one, for threads that serve the last report of an event loop.
 * @param silentMs since that loop was last heard
 */
export function stallChecks(silentMs: number): HealthCheck[] {
  if (silentMs < UNREADY_AFTER_MS) return []
  const predicate = `has had a blocked event loop for ${Math.floor(silentMs / SECOND_MS)} s`
  const check = failing('event loop', 'EVENT_LOOP_BLOCKED', predicate)
  return [{ ...check, needsRestart: silentMs >= DEAD_AFTER_MS }]
}

/**
 * Only a failing one. The server stays ready: open connections and clients that do not verify it
 * still work, and its replicas usually have the same certificate.
 */
export function certificateChecks(expiry: Expiry | undefined): HealthCheck[] {
  if (expiry === undefined) return []
  return [failing('certificate', expiry.code, `needs new TLS files: ${expiry.text}`)]
}

/** Only a failing one. The server stays ready for the clients that it has. */
export function connectionChecks(ports: readonly LimitedPort[]): HealthCheck[] {
  const full = ports.find(({ reachedLimit }) => reachedLimit !== undefined)
  if (full === undefined) return []
  const why = `port ${full.port} has its limit of ${full.reachedLimit} connections`
  return [failing('connections', 'CONNECTION_LIMIT', `rejects clients: ${why}`)]
}

export interface LimitedPort {
  readonly port: number
  /** Its limit of connections, if it has rejected one lately. */
  readonly reachedLimit: number | undefined
}

export function failuresOf(checks: readonly HealthCheck[]): HealthCheck[] {
  return checks.filter(({ isHealthy }) => !isHealthy)
}

/** Whether the server is ready, except that it may not acknowledge sends. */
export function servesConsumers({ isReady, needsRestart, name, code }: HealthCheck): boolean {
  const listed = listedCodeOf(name, code)
  const stopsOnlySends = listed !== undefined && HEALTH_CODES[listed].impact === 'sends'
  return isReady || (stopsOnlySends && !needsRestart)
}
