/** The requests that change and list rate limits, and their metrics. */
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { RATE_LIMITS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import {
  describeRates,
  flawOfRateLimitName,
  type RateLimit,
  RateLimitHeader,
  type RateLimitName,
  RateLimitNameHeader,
  RateLimitStatuses,
} from '../../protocol/rate-limit.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import type { Sharing } from '../sharing/sharing.ts'
import { keyOf } from './rate-limit-table.ts'
import type { RateLimits } from './rate-limits.ts'
import type { UsageReport } from './shared-usage.ts'

const USAGE_SUBJECT = 'rate-limit-usage'

export interface RateLimitRouteParts {
  readonly limits: RateLimits
  readonly guard: Pick<AccessGuard, 'isOn'>
  /** Undefined without shards. */
  readonly sharing: Pick<Sharing, 'broadcast' | 'onBroadcast'> | undefined
  readonly logger: Logger
}

export function rateLimitRoutes(parts: RateLimitRouteParts): Capability {
  const { limits, sharing } = parts
  if (sharing !== undefined) {
    limits.shared.onReport = (report) => sharing.broadcast(USAGE_SUBJECT, report)
    sharing.onBroadcast(USAGE_SUBJECT, (report) => limits.debit(report as UsageReport))
  }
  return {
    tables: [limits.table.keyed],
    decisionRoutes: [
      [RequestCode.UPDATE_RATE_LIMIT, (request) => update(parts, request)],
      [RequestCode.DELETE_RATE_LIMIT, (request) => remove(parts, request)],
    ],
    routes: [[RequestCode.LIST_RATE_LIMITS, (request) => list(limits, request)]],
    writeMetrics: (writer) => writeMetrics(limits, writer),
  }
}

function update(parts: RateLimitRouteParts, request: RemotingCommand): RemotingCommand {
  const { limits, guard, logger } = parts
  const limit = decodeHeader(RateLimitHeader, request.extFields) as RateLimit
  limits.table.put(limit)
  logger.info(`rate limit: ${limit.resource} may ${limit.direction} ${describeRates(limit)}`)
  if (limit.resource.startsWith('User:') && !guard.isOn) {
    logger.warn(`the rate limit of ${limit.resource} has no effect while accessControl is off`)
  }
  return createResponse(request, ResponseCode.SUCCESS)
}

function remove({ limits, logger }: RateLimitRouteParts, request: RemotingCommand) {
  const name = decodeHeader(RateLimitNameHeader, request.extFields) as RateLimitName
  const flaw = flawOfRateLimitName(name)
  if (flaw !== undefined) throw new BrokerError(ResponseCode.INVALID_PARAMETER, flaw)
  if (limits.table.remove(keyOf(name))) {
    logger.info(`rate limit: ${name.resource} may ${name.direction} without a limit`)
  }
  return createResponse(request, ResponseCode.SUCCESS)
}

function list({ limiters }: RateLimits, request: RemotingCommand): RemotingCommand {
  const nowMs = performance.now()
  const statuses = Array.from(limiters, (limiter) => limiter.status(nowMs))
  statuses.sort((left, right) => (keyOf(left) < keyOf(right) ? -1 : 1))
  const body = encodeBody(RateLimitStatuses, statuses)
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

function writeMetrics({ limiters }: RateLimits, writer: SnapshotWriter): void {
  for (const { limit, messageCount, byteCount, delayedCount, rejectedCount } of limiters) {
    if (!writer.row(RATE_LIMITS)) return
    writer.label(limit.resource)
    writer.label(limit.direction)
    writer.value(limit.messagesPerSecond ?? Number.NaN)
    writer.value(limit.bytesPerSecond ?? Number.NaN)
    writer.value(messageCount)
    writer.value(byteCount)
    writer.value(delayedCount)
    writer.value(rejectedCount)
  }
}
