/**
 * Tells consumers that a topic has a new master or other queues to read. Their own refreshes come
 * up to 30 s after those of producers. A watch ends with its notice, and the refresh renews it.
 * Consumers notice a lost broker by themselves, so only registrations are followed.
 */
import { describeError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { setTimeout } from '../../engine/base/real-timers.ts'
import { RequestCode } from '../protocol/request-code.ts'
import type { Connection } from '../remoting/connection.ts'
import { createRequest } from '../remoting/remoting-command.ts'
import type { RouteTable } from './route-table.ts'

/** Registrations within this time share a pass over the watched topics. */
const CHECK_MS = 100

interface Watch {
  /** What the watchers were told. */
  readonly digest: string
  readonly watchers: Set<Connection>
}

export class RouteWatches {
  readonly #table: RouteTable
  readonly #logger: Logger
  readonly #byTopic = new Map<string, Watch>()
  readonly #byWatcher = new Map<Connection, Set<string>>()
  #isCheckDue = false

  constructor(table: RouteTable, logger: Logger) {
    this.#table = table
    this.#logger = logger
  }

  /** Call it when a connection gets the route of a topic. */
  add(topic: string, watcher: Connection): void {
    if (watcher.status !== 'open') return
    const digest = this.#digestOf(topic)
    this.#byTopic.get(topic)?.watchers.delete(watcher)
    this.#check(topic, digest)
    const watch = this.#byTopic.get(topic) ?? { digest, watchers: new Set() }
    watch.watchers.add(watcher)
    this.#byTopic.set(topic, watch)
    this.#byWatcher.set(watcher, (this.#byWatcher.get(watcher) ?? new Set()).add(topic))
  }

  /** Ends all watches of a connection. */
  remove(watcher: Connection): void {
    for (const topic of this.#byWatcher.get(watcher) ?? []) {
      const watchers = this.#byTopic.get(topic)?.watchers
      watchers?.delete(watcher)
      if (watchers?.size === 0) this.#byTopic.delete(topic)
    }
    this.#byWatcher.delete(watcher)
  }

  noteRegistration(): void {
    if (this.#isCheckDue || this.#byTopic.size === 0) return
    this.#isCheckDue = true
    const checkAll = () => {
      this.#isCheckDue = false
      for (const topic of this.#byTopic.keys()) this.#check(topic, this.#digestOf(topic))
    }
    setTimeout(checkAll, CHECK_MS).unref()
  }

  #check(topic: string, digest: string): void {
    const watch = this.#byTopic.get(topic)
    if (watch === undefined || watch.digest === digest) return
    this.#byTopic.delete(topic)
    for (const watcher of watch.watchers) this.#notify(watcher)
  }

  /** The watcher refreshes all its routes, so one notice ends all its watches. */
  #notify(watcher: Connection): void {
    this.remove(watcher)
    if (watcher.status !== 'open') return
    try {
      watcher.invokeOneway(createRequest(RequestCode.NOTIFY_ROUTE_CHANGED))
    } catch (error) {
      const who = watcher.remoteAddress
      this.#logger.warn(`${who} was not told of a new route: ${describeError(error)}`)
    }
  }

  #digestOf(topic: string): string {
    const queues = [...(this.#table.topics.queuesOf(topic)?.values() ?? [])]
    const parts = queues.map(({ brokerName, perm, readQueueNums }) => {
      const master = this.#table.group(brokerName)?.master?.brokerAddress
      return `${brokerName} ${master} ${perm} ${readQueueNums}`
    })
    return parts.sort().join()
  }
}
