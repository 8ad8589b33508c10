/**
 * All brokers that the name servers have listed. A name server drops a dead broker at once, so this
 * list keeps it as missing until it returns, is replaced, or an operator dismisses it.
 */
import type { ClusterBroker } from '../../client/admin/index.ts'
import { BrokerWatch } from './broker-watch.ts'

export class KnownBrokers {
  readonly #watches = new Map<string, BrokerWatch>()

  /** By name; a master before its slaves, and missing brokers last. */
  get all(): readonly BrokerWatch[] {
    return [...this.#watches.values()].sort((left, right) => {
      return (
        left.broker.brokerName.localeCompare(right.broker.brokerName) ||
        Number(left.isMissing) - Number(right.isMissing) ||
        left.broker.brokerId - right.broker.brokerId
      )
    })
  }

  get registered(): readonly BrokerWatch[] {
    return this.all.filter(({ isMissing }) => !isMissing)
  }

  /** Applies the current list of the name servers. */
  update(listed: readonly ClusterBroker[], atMs: number): void {
    const keys = new Set(listed.map(keyOf))
    for (const [key, watch] of this.#watches) watch.isMissing = !keys.has(key)
    for (const broker of listed) {
      const watch = this.#watches.get(keyOf(broker)) ?? this.#add(broker)
      watch.broker = broker
      watch.listedAtMs = atMs
    }
  }

  /** Forgets a missing broker. @returns false when there is no such broker */
  dismiss(broker: Pick<ClusterBroker, 'brokerName' | 'address'>): boolean {
    const key = keyOf(broker)
    return this.#watches.get(key)?.isMissing === true && this.#watches.delete(key)
  }

  /** A new address under a known name replaces a missing member, as after a container restart. */
  #add(broker: ClusterBroker): BrokerWatch {
    const replaced = this.all.find((watch) => {
      return watch.isMissing && watch.broker.brokerName === broker.brokerName
    })
    if (replaced !== undefined) this.dismiss(replaced.broker)
    const watch = new BrokerWatch(broker)
    this.#watches.set(keyOf(broker), watch)
    return watch
  }
}

function keyOf({ address, brokerName }: Pick<ClusterBroker, 'brokerName' | 'address'>): string {
  return `${brokerName} ${address}`
}
