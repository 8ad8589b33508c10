import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import {
  decodeBody,
  encodeBody,
  int32,
  object,
  optional,
  type ShapeOf,
  textMap,
} from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import {
  SubscriptionGroupConfig,
  SubscriptionGroupTable,
} from '../../protocol/subscription-group.ts'
import { type KeyedTable, keyedTable, type SharedTable, sortedByKey } from '../base/keyed-table.ts'
import type { TableJournal } from '../base/table-journal.ts'
import { pollVersioned } from '../base/table-version.ts'
import type { SubscriptionGroups } from './subscription-groups.ts'

/** A group may be forbidden to read topics before it exists. */
const GroupEntry = object({ config: optional(SubscriptionGroupConfig), forbidden: textMap(int32) })
type GroupEntry = ShapeOf<typeof GroupEntry>

export interface GroupTableParts {
  readonly groups: SubscriptionGroups
  readonly stats: { forgetGroup(group: string): void }
  /** Notes the groups whose offsets a request has deleted. */
  readonly cleanings: TableJournal
  readonly cleanOffsets: (group: string) => Promise<unknown>
  readonly logger?: Logger
}

/** The consumer groups, each with the topics that it must not read. */
export function groupTable(parts: GroupTableParts): KeyedTable {
  const { groups, stats } = parts
  return keyedTable<GroupEntry, SubscriptionGroupTable>({
    file: 'config/subscriptionGroup.json',
    journal: groups.journal,
    keys: () => namesIn(groups.table()),
    get(group) {
      const entry = entryIn(groups.table(), group)
      return entry.config === undefined && entry.forbidden.size === 0 ? undefined : entry
    },
    set(group, entry) {
      if (entry?.config === undefined) {
        groups.remove(group)
        stats.forgetGroup(group)
      } else groups.put(entry.config)
      groups.forbid(group, entry?.forbidden ?? new Map())
    },
    save: () => groups.save(),
    poll: (master) =>
      pollVersioned(master, groups.dataVersion, {
        code: RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG,
        smallPage: { groupSeq: '0', maxGroupNum: '1' },
      }),
    replicas: {
      shape: SubscriptionGroupTable,
      pack(entries) {
        const table: SubscriptionGroupTable = {
          dataVersion: groups.dataVersion,
          forbiddenTable: new Map(),
          subscriptionGroupTable: new Map(),
        }
        for (const [group, { config, forbidden }] of entries) {
          if (config !== undefined) table.subscriptionGroupTable.set(group, config)
          if (forbidden.size > 0) table.forbiddenTable.set(group, forbidden)
        }
        return table
      },
      unpack: (table) => namesIn(table).map((group) => [group, entryIn(table, group)] as const),
      onAdopted: ({ dataVersion }) => groups.adoptVersion(dataVersion),
    },
    shards: {
      format({ config: known, forbidden }) {
        const config = known && { ...known, attributes: sortedByKey(known.attributes) }
        return encodeBody(GroupEntry, { config, forbidden: sortedByKey(forbidden) }).toString()
      },
      parse: (text) => decodeBody(GroupEntry, Buffer.from(text)),
      extras: [offsetCleanings(parts)],
    },
  })
}

function namesIn({ subscriptionGroupTable, forbiddenTable }: SubscriptionGroupTable): string[] {
  return [...new Set([...subscriptionGroupTable.keys(), ...forbiddenTable.keys()])]
}

function entryIn(table: SubscriptionGroupTable, group: string): GroupEntry {
  const forbidden = table.forbiddenTable.get(group) ?? new Map()
  return { config: table.subscriptionGroupTable.get(group), forbidden }
}

/** Each shard has its own offsets, but all delete them. So there are no entries, only deletions. */
function offsetCleanings({ cleanings, cleanOffsets, logger }: GroupTableParts): SharedTable {
  return {
    name: 'group-offsets',
    journal: cleanings,
    keys: () => [],
    read: () => undefined,
    write: () => undefined,
    remove(group) {
      cleanOffsets(group).catch((error: unknown) => {
        logger?.warn(`the retries of group ${group} are not deleted yet: ${describeError(error)}`)
      })
    },
  }
}
