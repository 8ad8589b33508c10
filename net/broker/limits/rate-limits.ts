/**
 * Finds the limits of a request. They go by names, and outlast their topic, group or user: whoever
 * may delete and create a topic could otherwise lift its limit.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { partsOfResource, type RateLimit, type RateLimitName } from '../../protocol/rate-limit.ts'
import { RETRY_PREFIX, TOOLS_GROUP } from '../../protocol/system-topics.ts'
import type { Signer } from '../base/connection-state.ts'
import { Allowance } from './allowance.ts'
import { Limiter, type Turn } from './limiter.ts'
import { keyOf, RateLimitTable } from './rate-limit-table.ts'
import { SharedUsage, type UsageReport } from './shared-usage.ts'

/** What selects the limits of a request. */
export interface Tenant {
  readonly topic: string
  /** Undefined for a gRPC producer. */
  readonly group: string | undefined
  readonly signer: Signer | undefined
  readonly turn?: Turn | undefined
}

/** The limiters of one direction. */
class NamedLimiters {
  readonly Topic = new Map<string, Limiter>()
  readonly Group = new Map<string, Limiter>()
  readonly User = new Map<string, Limiter>()

  /** @returns undefined when it has no limit */
  of({ topic, group, signer }: Tenant): Limiter[] | undefined {
    if (this.Topic.size + this.Group.size + this.User.size === 0) return undefined
    const ofTopic = this.Topic.get(topic)
    const ofGroup = group === undefined ? undefined : this.Group.get(group)
    const ofUser = signer === undefined ? undefined : this.User.get(signer.name)
    if ((ofTopic ?? ofGroup ?? ofUser) === undefined) return undefined
    return [ofTopic, ofGroup, ofUser].filter((limiter) => limiter !== undefined)
  }
}

export class RateLimits {
  readonly table: RateLimitTable
  readonly shared = new SharedUsage()
  readonly send = new NamedLimiters()
  readonly consume = new NamedLimiters()
  /** By the keys of the table. */
  readonly #limiters = new Map<string, Limiter>()
  readonly #mayChange: (signer: Signer | undefined) => boolean

  /**
   * @param mayChange whether a user may change the limits
   * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`
   */
  constructor(
    workDirectory: string,
    logger: Logger,
    mayChange: (signer: Signer | undefined) => boolean,
  ) {
    this.#mayChange = mayChange
    this.table = new RateLimitTable(workDirectory, logger)
    this.table.onChange((names) => this.#update(names))
    this.#update(this.table.all)
  }

  get limiters(): Iterable<Limiter> {
    return this.#limiters.values()
  }

  /** @returns undefined without a limit, and for a consumer's send to its retry topic */
  toSend(tenant: Tenant): Allowance | undefined {
    const limiters = this.send.of(tenant)
    if (limiters === undefined || tenant.topic.startsWith(RETRY_PREFIX)) return undefined
    return new Allowance(limiters, tenant.turn)
  }

  /** @returns undefined without a limit */
  toConsume(tenant: Tenant): Allowance | undefined {
    const all = this.consume.of(tenant)
    if (all === undefined) return undefined
    // Whoever could lift a topic's limit may look at its messages while consumers use it up.
    const isBrowsing = tenant.group === TOOLS_GROUP && this.#mayChange(tenant.signer)
    const limiters = isBrowsing
      ? all.filter((one) => one !== this.consume.Topic.get(tenant.topic))
      : all
    return limiters.length === 0 ? undefined : new Allowance(limiters, tenant.turn)
  }

  /** Takes what another shard has used from the buckets. */
  debit(report: UsageReport): void {
    const nowMs = performance.now()
    for (const [key, messages, bytes] of report) {
      this.#limiters.get(key)?.debit(messages, bytes, nowMs)
    }
  }

  #update(names: readonly RateLimitName[]): void {
    for (const key of names.map(keyOf)) {
      const limit = this.table.get(key)
      const known = this.#limiters.get(key)
      if (limit === undefined) this.#remove(key, known)
      else if (known === undefined) this.#add(key, limit)
      else known.configure(limit)
    }
  }

  #add(key: string, limit: RateLimit): void {
    const [type, name] = partsOfResource(limit.resource)
    const limiter = new Limiter(limit, this.shared)
    this.#limiters.set(key, limiter)
    this[limit.direction][type].set(name, limiter)
  }

  #remove(key: string, limiter: Limiter | undefined): void {
    if (limiter === undefined) return
    const [type, name] = partsOfResource(limiter.limit.resource)
    this.#limiters.delete(key)
    this[limiter.limit.direction][type].delete(name)
    limiter.release()
  }
}
