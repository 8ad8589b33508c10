import { randomInt } from 'node:crypto'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { I32_BYTES } from '../../../engine/base/units.ts'
import { UniqueMessageIds } from '../../../engine/format/message-id.ts'
import type { RequestScanner } from '../../protocol/scanner/request-scanner.ts'
import type { RateLimits } from '../limits/rate-limits.ts'
import { FastSends, type FastSendsParts } from './fast/fast-sends.ts'
import { PreparedResponses } from './fast/prepared-responses.ts'
import { HeldSends } from './held-sends.ts'
import { SendAcks } from './send-acks.ts'
import { SendAppender } from './send-appender.ts'
import { SendBacklog } from './send-backlog.ts'
import { SendHandler, type SendParts } from './send-handler.ts'
import { SendOperation, type SendOperationParts } from './send-operation.ts'
import { SendThrottle } from './send-throttle.ts'
import { SendWaits } from './send-waits.ts'

/** A random number of 32 bits tells brokers of one host apart. */
const INSTANCE_MAX = 2 ** 32 - 1

export interface SendsParts
  extends Omit<SendOperationParts, 'acks' | 'backlog' | 'config' | 'throttle' | 'waits'>,
    Pick<SendParts, 'gate'>,
    Pick<FastSendsParts, 'config' | 'frameGuard' | 'hooks'> {
  readonly limits: RateLimits
  readonly logger: Logger
  /** Undefined where WebAssembly cannot run. */
  readonly scanner: RequestScanner | undefined
}

/** Makes the send path from its parts. */
export function openSends(parts: SendsParts): SendHandler {
  const { config, durability, logger, scanner, stats, store, storeHost } = parts
  const { log } = store
  const responses = scanner && new PreparedResponses(scanner.memory)
  const acks = new SendAcks({ log, durability, stats, responses })
  const backlog = new SendBacklog({ store, config, acks, durability })
  const held = new HeldSends({ config, log: new LimitedLogger(logger) })
  const waits = new SendWaits({ ...parts, acks, backlog, held })
  const throttle = new SendThrottle(new LimitedLogger(logger))
  const operation = new SendOperation({ ...parts, acks, backlog, throttle, waits })
  const shared = { ...parts, acks, backlog, operation }
  return new SendHandler({
    ...shared,
    appender: new SendAppender({ ...shared, uniqueIds: uniqueIdsOf(storeHost) }),
    fast: scanner && responses && FastSends.open({ ...shared, log, scanner, responses }),
  })
}

function uniqueIdsOf(storeHost: Buffer): UniqueMessageIds {
  const address = storeHost.subarray(0, storeHost.length - I32_BYTES)
  const instance = randomInt(INSTANCE_MAX)
  return new UniqueMessageIds({ address, pid: process.pid, instance, now: systemClock })
}
