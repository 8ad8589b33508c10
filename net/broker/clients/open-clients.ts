import type { ConsumerFilters } from '../filter/consumer-filters.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { ClientRegistry } from './client-registry.ts'
import { GroupChangeNotifier, type GroupChangeNotifierParts } from './group-change-notifier.ts'
import type { GroupConflicts } from './group-conflicts.ts'

export interface ClientsParts extends GroupChangeNotifierParts {
  readonly config: Pick<BrokerConfig, 'clientExpiryMs'>
  readonly filters: ConsumerFilters
  readonly conflicts: GroupConflicts
}

/** Makes the registry of clients, and connects it to everything that depends on its changes. */
export function openClients(
  { config, conflicts, groups, filters, logger }: ClientsParts,
  onSubscriptionChange: (group: string, topic: string) => void,
): ClientRegistry {
  const notifier = new GroupChangeNotifier({ groups, logger })
  return new ClientRegistry({
    onGroupChange: (group) => {
      if (group.isEmpty) filters.unregister(group.name)
      conflicts.check(group)
      notifier.noteChange(group)
    },
    onSubscriptions: (group, changedTopics) => {
      conflicts.check(group)
      filters.register(group.name, group.subscriptions.values())
      for (const topic of changedTopics) onSubscriptionChange(group.name, topic)
    },
    clientExpiryMs: config.clientExpiryMs,
  })
}
