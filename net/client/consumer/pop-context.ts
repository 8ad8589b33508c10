/** Joins a {@link GroupMember} and the module `pop`, for both consumers that pop. */

import { FilterHooks } from '../instance/hook-calls.ts'
import { unwrapMessage } from '../message/namespace.ts'
import { Acknowledger } from '../pop/acknowledger.ts'
import type { PopContext } from '../pop/pop-source.ts'
import type { GroupMember } from './group-member.ts'
import type { PopConfig } from './pop-options.ts'
import { wants } from './subscription.ts'

/** @param retryMs time for which an acknowledgement is repeated while its broker is away */
export function popContextOf(member: GroupMember, config: PopConfig, retryMs: number): PopContext {
  const { group, namespace } = config
  const { instance } = member
  const filters = new FilterHooks(config.filterHooks, config.logger)
  return {
    instance,
    group,
    isOrderly: config.consumeMode === 'orderly',
    lite: member.lite,
    isFromFirst: config.consumeFrom === 'first',
    requests: new Acknowledger(instance, { group, retryMs }),
    stats: member.stats,
    subscriptionTo: (topic) => member.subscriptionTo(topic),
    popWith: (topic, pop) => member.popWith(topic, pop),
    isWanted: ({ failure, message }, subscription) => {
      if (!wants(subscription, message.tags)) return false
      if (filters.isEmpty || failure !== undefined) return true
      return filters.wants(unwrapMessage(namespace, message), group)
    },
  }
}
