import { clearTimeout, performance, setTimeout, sleep } from '../../../engine/base/real-timers.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import type { ClientLog } from './client-log.ts'
import type { BrokerAddress, RouteCache } from './route-cache.ts'

/** Called at the end of a pause, which may come early because a route has changed. */
export type PauseEnd = (isEarly: boolean) => void

interface Search {
  readonly sinceMs: number
  untilMs: number
}

/** Time for which a lost master is looked for. */
const LOST_MS = 300_000
/** The same for one that does not answer or refuses messages, from the last time on. */
const DOUBT_MS = 1_000
/** The same after a notice of a slave, which mostly is one still. */
const NOTICE_MS = 200
/** Pause between two requests for a route: this share of the time since the loss, in these limits.
 *  So a search prolongs an outage by a tenth, or 50 ms. */
const PAUSE_SHARE = 0.1
const PAUSE_MS_MIN = 50
const PAUSE_MS_MAX = 500

/**
 * Looks for the masters of brokers that are lost, refuse messages or do not answer: asks the name
 * servers for a route at once, and then with growing pauses. Only Agena's name servers report
 * a new master, and only to consumers.
 */
export class MasterSearch {
  readonly #routes: RouteCache
  readonly #log: ClientLog
  /** By name of the broker. */
  readonly #searches = new Map<string, Search>()
  readonly #pauses = new Set<PauseEnd>()
  #isStopped = false

  constructor(routes: RouteCache, log: ClientLog) {
    this.#routes = routes
    this.#log = log
  }

  /** Whether the master of a broker is being looked for. */
  isOn(brokerName: string): boolean {
    return this.#searches.has(brokerName)
  }

  /** Looks for the master of a broker that has none, or that refuses messages. */
  seek(brokerName: string): void {
    this.#begin(brokerName, DOUBT_MS)
  }

  /** Looks for the successor of a master that cannot be reached. Returns the name of its broker;
   *  undefined when no master is at `address`. */
  lost(address: string): string | undefined {
    const brokerName = this.#routes.brokerWithMasterAt(address)
    if (brokerName !== undefined) this.#begin(brokerName, LOST_MS)
    return brokerName
  }

  /** Ends the search for a master that answers again. */
  answered(address: string): void {
    const brokerName = this.#routes.brokerWithMasterAt(address)
    if (brokerName !== undefined) this.end(brokerName)
  }

  /** Finds out whether the slave at `address` has become the master. */
  doubtSlave(address: string): void {
    const isSlave = (entry: BrokerAddress): boolean =>
      entry.address === address && entry.brokerId !== MASTER_ID
    const slave = this.#routes.addresses.find(isSlave)
    if (slave !== undefined) this.#begin(slave.brokerName, NOTICE_MS)
  }

  /** Returns whether there was a search. */
  end(brokerName: string): boolean {
    return this.#searches.delete(brokerName)
  }

  stop(): void {
    this.#isStopped = true
    this.#searches.clear()
  }

  /** Calls `onEnd` after `ms`, or as soon as {@link wake} is called. */
  pause(ms: number, onEnd: PauseEnd): void {
    const end = (isEarly: boolean): void => {
      clearTimeout(timer)
      this.#pauses.delete(end)
      onEnd(isEarly)
    }
    const timer = setTimeout(end, ms, false)
    this.#pauses.add(end)
  }

  /** Ends all pauses. */
  wake(): void {
    for (const end of [...this.#pauses]) end(true)
  }

  /** Looks for the master of a broker for at least `forMs`, unless {@link end} comes first. */
  #begin(brokerName: string, forMs: number): void {
    if (this.#isStopped) return
    const nowMs = performance.now()
    const known = this.#searches.get(brokerName)
    if (known !== undefined) {
      known.untilMs = Math.max(known.untilMs, nowMs + forMs)
      return
    }
    const search = { sinceMs: nowMs, untilMs: nowMs + forMs }
    this.#searches.set(brokerName, search)
    void this.#run(brokerName, search)
  }

  /** Never rejects. */
  async #run(brokerName: string, search: Search): Promise<void> {
    const isOver = (): boolean => this.#searches.get(brokerName) !== search
    // The next routes may not have the broker any more.
    const known = this.#routes.topicsOf(brokerName)
    const routed = known.length > 0 ? known : this.#routes.topics
    for (let count = 0; !isOver(); count += 1) {
      const topics = [...routed, ...this.#routes.unroutedTopics]
      if (topics.length === 0) break
      // One topic may have been deleted, so each request is for another one.
      const topic = topics[count % topics.length]!
      try {
        await this.#routes.refresh(topic)
      } catch (error) {
        if (!isOver()) this.#log.failed('route', `route of ${topic} not refreshed`, error)
      }
      const nowMs = performance.now()
      if (nowMs >= search.untilMs) break
      const pauseMs = Math.max(PAUSE_MS_MIN, PAUSE_SHARE * (nowMs - search.sinceMs))
      if (!isOver()) await sleep(Math.min(pauseMs, PAUSE_MS_MAX), undefined, { ref: false })
    }
    if (!isOver()) this.#searches.delete(brokerName)
  }
}
