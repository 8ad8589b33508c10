/** Whether the broker does its work, and why not: for GET_HEALTH, metrics and `brokerStatus`. */

import { describeError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { AGENA_VERSION } from '../../../engine/base/version.ts'
import type { Store } from '../../../workers/store/store.ts'
import { writeHealth } from '../../metrics/health-rows.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import {
  certificateChecks,
  degraded,
  failing,
  failingWith,
  failuresOf,
  Health,
  type HealthCheck,
  HealthChecks,
  NO_DETAILS,
  passing,
} from '../../protocol/health.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { OpenTls } from '../../remoting/tls/server-tls.ts'
import type { Capability } from '../base/capability.ts'
import { byteCountText } from '../base/java-text.ts'
import type { Route } from '../base/routes.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { isReadablePermission } from '../topics/permission.ts'
import { diskUsage } from './disk-usage.ts'

/** One of the brokers that a command with `--shards` runs. */
export type ShardPlace = Pick<BrokerConfig, 'brokerName' | 'listenPort'>

export interface HealthParts {
  readonly config: Pick<BrokerConfig, 'brokerName' | 'brokerPermission' | 'totalReplicas'>
  readonly tls: Pick<OpenTls, 'expiry'>
  readonly store: Store
  readonly isLeading: () => boolean
  /** The checks of registration and capabilities. */
  readonly otherChecks: () => readonly HealthCheck[]
  readonly awaitedBrokers: () => string[]
  /** All shards, if this broker is one of them. */
  readonly shardPlaces?: readonly ShardPlace[] | undefined
}

const PERCENTS = 100
/** A consumer that is blocked by a corrupt record tries again within this time. */
const BLOCKED_MS = 60_000

export class BrokerHealth implements Capability {
  readonly routes: readonly Route[] = [
    [RequestCode.GET_HEALTH, (request) => this.#respond(request)],
  ]
  readonly #parts: HealthParts

  constructor(parts: HealthParts) {
    this.#parts = parts
  }

  /** The present verdict. It makes no system call. */
  get checks(): readonly [store: HealthCheck, ...others: HealthCheck[]] {
    const { config, store, tls, isLeading, otherChecks } = this.#parts
    const others = [
      ...otherChecks(),
      ...readChecks(config),
      ...recordChecks(store),
      ...certificateChecks(tls.expiry()),
    ]
    const isAccepting = isLeading() && others.every(({ isReady }) => isReady)
    const works = passing('store', isAccepting ? 'accepts messages' : 'can write its log')
    const failure = storeFailure(store) ?? flushFailure(store, others) ?? pauseFailure(store)
    return [failure ?? works, ...others]
  }

  runtimeRows(): RuntimeRows {
    const problems = encodeBody(HealthChecks, failuresOf(this.checks)).toString()
    return [
      ['agenaVersion', AGENA_VERSION],
      ['healthProblems', problems],
    ]
  }

  writeMetrics(writer: SnapshotWriter): void {
    writeHealth(writer, this.checks)
  }

  async #respond(request: RemotingCommand): Promise<RemotingCommand> {
    const { config, store, shardPlaces = [] } = this.#parts
    const disk = await diskCheck(store)
    const [ofStore, ...others] = this.checks
    const count = config.totalReplicas
    const body = encodeBody(Health, {
      ...NO_DETAILS,
      brokerName: config.brokerName,
      version: AGENA_VERSION,
      checks: [ofStore, disk, ...others],
      expected: [config, ...shardPlaces].map(({ brokerName }) => ({ brokerName, count })),
      awaitedBrokers: this.#parts.awaitedBrokers(),
      shardPorts: shardPlaces.map(({ listenPort }) => listenPort).filter((port) => port > 0),
    })
    return createResponse(request, ResponseCode.SUCCESS, { body })
  }
}

/** It has the code of the error with which the log rejects appends. */
function storeFailure({ isBuilding, isFlushing, log }: Store): HealthCheck | undefined {
  const { obstacle, refusal } = log
  if (!isFlushing || !isBuilding) {
    const work = isFlushing ? 'building consume queues' : 'flushing'
    const code = refusal?.code ?? 'STORE_WORKER_FAILED'
    return { ...failingWith('store', code, `has stopped ${work}: see its log`), needsRestart: true }
  }
  if (obstacle === undefined) return undefined
  const check = failingWith('store', obstacle.code, `rejects messages: ${describeError(obstacle)}`)
  // The log retries after any obstacle but a refusal.
  return { ...check, isReady: false, needsRestart: refusal !== undefined }
}

/** A send that has timed out may show it already. With an asynchronous flush, sends continue. */
function flushFailure(
  { obstacle, config }: Store,
  others: readonly HealthCheck[],
): HealthCheck | undefined {
  if (obstacle === undefined || others.some(({ code }) => code === 'FLUSH_STALLED'))
    return undefined
  const check = config.flush === 'sync' ? failing : degraded
  return check('store', 'FLUSH_STALLED', `waits for its disk: ${obstacle.message}`)
}

/** Sends are acknowledged meanwhile, so the broker stays ready. */
function pauseFailure(store: Store): HealthCheck | undefined {
  const pause = store.progress.pause
  if (pause === undefined) return undefined
  return failing('store', 'QUEUES_PAUSED', `cannot deliver new messages: ${describeError(pause)}`)
}

/** Only a failing one. As with paused queues, the broker stays ready. */
function readChecks({ brokerPermission }: HealthParts['config']): HealthCheck[] {
  if (isReadablePermission(brokerPermission)) return []
  const text = `has no read permission (brokerPermission=${brokerPermission})`
  return [failing('reads', 'NO_READ_PERMISSION', text)]
}

/** Only a failing one. The other queues work, so the broker stays ready. */
function recordChecks({ corruptAtMs }: Store): HealthCheck[] {
  if (performance.now() - corruptAtMs > BLOCKED_MS) return []
  const text = 'cannot read a queue beyond a corrupt record: see its log'
  return [failing('records', 'QUEUE_BLOCKED', text)]
}

/** The fullest disk. How full is too full, the store decides. */
async function diskCheck({ layout }: Store): Promise<HealthCheck> {
  const folders = [layout.root, ...layout.newLogFolders]
  const disks = (await Promise.all(folders.map(diskUsage))).filter((disk) => disk !== undefined)
  const [fullest] = disks.sort((left, right) => right.usedRatio - left.usedRatio)
  const percent = Math.round((fullest?.usedRatio ?? 0) * PERCENTS)
  const free = byteCountText(fullest?.availableBytes ?? 0)
  return passing('disk', `has ${free} of free disk space (${percent}% in use)`)
}
