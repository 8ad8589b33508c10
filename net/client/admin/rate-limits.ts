import {
  flawOfRateLimit,
  flawOfRateLimitName,
  type RateLimit,
  RateLimitHeader,
  type RateLimitName,
  RateLimitNameHeader,
  type RateLimitStatus,
  RateLimitStatuses,
} from '../../protocol/rate-limit.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { requireOptions } from '../instance/option-merge.ts'
import { requestFields } from '../instance/request-content.ts'
import { ClientError } from '../message/client-error.ts'
import type { AdminCalls, BrokerTarget } from './admin-calls.ts'

/**
 * Rate limits of topics, groups and users. Only Agena's brokers have them. Each broker has its own;
 * replicas copy them from their master. Every method may fail as any request.
 */
export class RateLimitAdmin {
  readonly #calls: AdminCalls

  /** @internal */
  constructor(calls: AdminCalls) {
    this.#calls = calls
  }

  /**
   * Creates a limit, or replaces both rates of the one with this resource and direction.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`
   */
  async save(broker: BrokerTarget, limit: RateLimit): Promise<void> {
    requireOptions(limit)
    reject(flawOfRateLimit(limit))
    const extFields = requestFields(RateLimitHeader, limit)
    await this.#calls.broker(broker, RequestCode.UPDATE_RATE_LIMIT, { extFields })
  }

  /**
   * Deletes a limit, if there is one.
   * @throws {ClientError} `CLIENT_OPTION_INVALID`
   */
  async delete(broker: BrokerTarget, name: RateLimitName): Promise<void> {
    requireOptions(name)
    reject(flawOfRateLimitName(name))
    const extFields = requestFields(RateLimitNameHeader, name)
    await this.#calls.broker(broker, RequestCode.DELETE_RATE_LIMIT, { extFields })
  }

  /** The limits of a broker, with their traffic. */
  list(broker: BrokerTarget): Promise<readonly RateLimitStatus[]> {
    return this.#calls.brokerBody(broker, RequestCode.LIST_RATE_LIMITS, RateLimitStatuses)
  }
}

function reject(flaw: string | undefined): void {
  if (flaw !== undefined) throw new ClientError('CLIENT_OPTION_INVALID', flaw)
}
