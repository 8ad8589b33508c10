import { parseExpectedGroup } from './expected-brokers.ts'
import type { ExpectedGroup } from './health.ts'

/** Anybody can register names. These outlast their connections, and go into a header. */
const NAME_COUNT_MAX = 1_000
const NAME_LENGTH_MAX = 127
/** `NAME:in:CLUSTER`. Earlier releases skip such an entry. */
const CLUSTER_ENTRY = /^([^:]+):in:(.+)$/
/** `NAME:forgot:VERSION`, which they skip too. */
const REMOVAL_ENTRY = /^([^:]+):forgot:(\d{1,15})$/

/**
 * The most brokers of each name that were registered at the same time. A name server has no disk,
 * so brokers keep this list for it: they get it with each registration, and return it after its
 * restart. Of two lists, the one with the later removal of a name decides its count.
 */
export class SeenBrokers {
  readonly #counts = new Map<string, number>()
  readonly #clusters = new Map<string, string>()
  /** The version of each name's last removal, in the order of their arrival. */
  readonly #removals = new Map<string, number>()

  /** Reads a {@link text}, and skips entries that it does not know. */
  static parse(text: string): SeenBrokers {
    const seen = new SeenBrokers()
    for (const entry of text.split(';')) {
      const group = parseExpectedGroup(entry)
      const cluster = CLUSTER_ENTRY.exec(entry)
      const removal = REMOVAL_ENTRY.exec(entry)
      if (group !== undefined) seen.note(group.brokerName, group.count)
      if (cluster !== null) seen.noteCluster(cluster[1]!, cluster[2]!)
      if (removal !== null) seen.#noteRemoval(removal[1]!, Number(removal[2]))
    }
    return seen
  }

  get groups(): ExpectedGroup[] {
    return [...this.#counts].map(([brokerName, count]) => ({ brokerName, count }))
  }

  /** The names that were removed, and have not registered since. */
  get forgotten(): string[] {
    return [...this.#removals.keys()].filter((name) => !this.#counts.has(name))
  }

  get text(): string {
    const counts = [...this.#counts].map(([brokerName, count]) => `${brokerName}:${count}`)
    const clusters = [...this.#clusters].map(([brokerName, name]) => `${brokerName}:in:${name}`)
    const removals = [...this.#removals].map(([name, version]) => `${name}:forgot:${version}`)
    return [...counts, ...clusters, ...removals].join(';')
  }

  /** Adds the brokers of a list, unless they were removed since. */
  restore(kept: SeenBrokers): void {
    for (const [name, count] of kept.#counts) {
      if (kept.#versionOf(name) < this.#versionOf(name)) continue
      this.note(name, count)
      const cluster = this.clusterOf(name) ?? kept.clusterOf(name)
      if (cluster !== undefined) this.noteCluster(name, cluster)
    }
  }

  /** Repeats the removals that this list has missed. Registered brokers stay. */
  adoptRemovals(other: SeenBrokers, registeredCount = (_name: string) => 0): void {
    for (const [name, version] of other.#removals) {
      if (version <= this.#versionOf(name)) continue
      this.forget(name, Math.max(other.#counts.get(name) ?? 0, registeredCount(name)), version)
    }
  }

  clusterOf(brokerName: string): string | undefined {
    return this.#clusters.get(brokerName)
  }

  noteCluster(brokerName: string, clusterName: string): void {
    const fits = this.#counts.has(brokerName) && clusterName.length <= NAME_LENGTH_MAX
    if (fits) this.#clusters.set(brokerName, clusterName)
  }

  /** `count` brokers of this name are registered now. */
  note(brokerName: string, count: number): void {
    const known = this.#counts.get(brokerName)
    const fits = this.#counts.size < NAME_COUNT_MAX && brokerName.length <= NAME_LENGTH_MAX
    if (known === undefined && !fits) return
    if (count > (known ?? 0)) this.#counts.set(brokerName, count)
  }

  /**
   * Forgets all brokers of this name, except the `count` that are registered now.
   * @param nowMs its version, unless an earlier removal has a later time
   */
  forget(brokerName: string, count: number, nowMs: number): void {
    this.#noteRemoval(brokerName, Math.max(nowMs, this.#versionOf(brokerName) + 1))
    this.#counts.delete(brokerName)
    if (count === 0) this.#clusters.delete(brokerName)
    this.note(brokerName, count)
  }

  #versionOf(brokerName: string): number {
    return this.#removals.get(brokerName) ?? 0
  }

  #noteRemoval(brokerName: string, version: number): void {
    if (brokerName.length > NAME_LENGTH_MAX || /[:;]/.test(brokerName)) return
    this.#removals.delete(brokerName)
    this.#removals.set(brokerName, version)
    const [oldest] = this.#removals.keys()
    if (this.#removals.size > NAME_COUNT_MAX) this.#removals.delete(oldest!)
  }
}
