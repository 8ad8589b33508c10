import { parseExpectedGroup } from '../protocol/expected-brokers.ts'
import type { ExpectedGroup } from '../protocol/health.ts'

/** Anybody can register names. These outlast their connections, and go into a header. */
const NAME_COUNT_MAX = 1_000
const NAME_LENGTH_MAX = 127
/** `NAME:in:CLUSTER`. Earlier releases skip such an entry. */
const CLUSTER_ENTRY = /^([^:]+):in:(.+)$/

/**
 * The most brokers of each name that were registered at the same time. A name server has no disk,
 * so brokers keep this list for it: they get it with each registration, and return it after its
 * restart.
 */
export class SeenBrokers {
  readonly #counts = new Map<string, number>()
  readonly #clusters = new Map<string, string>()

  get groups(): ExpectedGroup[] {
    return [...this.#counts].map(([brokerName, count]) => ({ brokerName, count }))
  }

  /** For {@link restore}. */
  get text(): string {
    const counts = [...this.#counts].map(([brokerName, count]) => `${brokerName}:${count}`)
    const clusters = [...this.#clusters].map(([brokerName, name]) => `${brokerName}:in:${name}`)
    return [...counts, ...clusters].join(';')
  }

  restore(text: string): void {
    const groups = text.split(';').flatMap((entry) => parseExpectedGroup(entry) ?? [])
    for (const { brokerName, count } of groups) this.note(brokerName, count)
    for (const entry of text.split(';')) {
      const [, brokerName = '', clusterName = ''] = CLUSTER_ENTRY.exec(entry) ?? []
      if (!this.#clusters.has(brokerName)) this.noteCluster(brokerName, clusterName)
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

  /** Forgets all brokers of this name, except the `count` that are registered now. */
  forget(brokerName: string, count: number): void {
    this.#counts.delete(brokerName)
    if (count === 0) this.#clusters.delete(brokerName)
    this.note(brokerName, count)
  }
}
