/**
 * The consumer groups of this broker, in `config/subscriptionGroup.json`
 * (SubscriptionGroupManager).
 */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { flawOfLightName, isLightName } from '../../../engine/format/light-names.ts'
import type { DataVersion } from '../../protocol/data-version.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  defaultSubscriptionGroup,
  SubscriptionGroupConfig,
  SubscriptionGroupTable,
} from '../../protocol/subscription-group.ts'
import { BrokerError } from '../base/broker-error.ts'
import { ConfigFile } from '../base/config-file.ts'
import { EncodedEntries } from '../base/encoded-entries.ts'
import { TableJournal } from '../base/table-journal.ts'
import { TableVersion } from '../base/table-version.ts'
import { PERM_READ } from '../topics/permission.ts'
import {
  ANY_NAMES,
  claimTopics,
  type StorableNames,
  topicsOfGroup,
} from '../topics/storable-names.ts'
import { flawOfGroupName } from '../topics/topic-validator.ts'

/** Groups that every broker has (SubscriptionGroupManager.init). */
const SYSTEM_GROUPS = [
  'TOOLS_CONSUMER',
  'FILTERSRV_CONSUMER',
  'SELF_TEST_C_GROUP',
  'CID_ONS-HTTP-PROXY',
  'CID_ONSAPI_PULL',
  'CID_ONSAPI_PERMISSION',
  'CID_ONSAPI_OWNER',
  'CID_RMQ_SYS_TRANS',
]
const SYSTEM_GROUP_PREFIX = 'CID_RMQ_SYS_'

/** System groups (MixAll.isSysConsumerGroup). */
export function isSystemGroup(group: string): boolean {
  return group.startsWith(SYSTEM_GROUP_PREFIX)
}

export class SubscriptionGroups {
  readonly journal = new TableJournal()
  readonly encoded = new EncodedEntries((name) => {
    const config = this.get(name)
    return config && encodeBody(SubscriptionGroupConfig, config).toString()
  })
  readonly #file: ConfigFile<SubscriptionGroupTable>
  readonly #mayCreate: () => boolean
  readonly #hasLightGroups: boolean
  readonly #logger: Logger
  readonly #names: StorableNames
  readonly #groups = new Map<string, SubscriptionGroupConfig>()
  readonly #version = new TableVersion()
  readonly #forbidden: SubscriptionGroupTable['forbiddenTable']
  readonly #listeners = new Set<(groups: ReadonlySet<string>) => void>()

  /**
   * @param mayCreate whether unknown groups are created when they are first used
   * @param hasLightGroups see {@link isLight}
   * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`
   * @throws {StoreError} `STORE_NAME_UNSUPPORTED`
   */
  constructor(
    configDirectory: string,
    mayCreate: () => boolean,
    logger: Logger,
    storable = ANY_NAMES,
    hasLightGroups = false,
  ) {
    this.#file = new ConfigFile({
      path: join(configDirectory, 'subscriptionGroup.json'),
      shape: SubscriptionGroupTable,
      content: () => this.encode(this.#forbidden),
      additions: (names) => ({
        version: this.dataVersion,
        entries: names.map((name) => [
          name,
          encodeBody(SubscriptionGroupConfig, this.existing(name)),
        ]),
      }),
      logger,
    })
    this.#mayCreate = mayCreate
    this.#hasLightGroups = hasLightGroups
    this.#logger = logger
    this.#names = storable
    for (const group of SYSTEM_GROUPS) this.#groups.set(group, defaultSubscriptionGroup(group))
    const saved = this.#file.load()
    for (const [name, config] of saved?.subscriptionGroupTable ?? []) this.#groups.set(name, config)
    for (const name of this.#groups.keys()) this.encoded.note(name)
    storable.adopt([...this.#groups.keys()].flatMap(topicsOfGroup))
    this.#forbidden = saved?.forbiddenTable ?? new Map()
    this.#version.restore(saved?.dataVersion)
  }

  get dataVersion(): DataVersion {
    return this.#version.value
  }

  get size(): number {
    return this.#groups.size
  }

  values(): IterableIterator<SubscriptionGroupConfig> {
    return this.#groups.values()
  }

  /** The settings of a known group. */
  get(group: string): SubscriptionGroupConfig | undefined {
    return this.#groups.get(group)
  }

  /** Whether a group exists without an entry, as that of each device does in RocketMQ MQTT. */
  isLight(group: string): boolean {
    if (!this.#hasLightGroups || !isLightName(group)) return false
    return !this.#groups.has(group) && flawOfLightName(group) === undefined
  }

  /** Whether a group is known or light. */
  has(group: string): boolean {
    return this.#groups.has(group) || this.isLight(group)
  }

  /**
   * The settings of a group. An unknown group is created with RocketMQ's defaults, if
   * `autoCreateSubscriptionGroup` allows it or it is a system group, and its name is valid.
   */
  find(group: string): SubscriptionGroupConfig | undefined {
    const known = this.#groups.get(group)
    if (known !== undefined) return known
    if (this.isLight(group)) return defaultSubscriptionGroup(group)
    if (!this.#mayCreate() && !isSystemGroup(group)) return undefined
    if ((flawOfGroupName(group) ?? this.#flawOfTopics(group)) !== undefined) return undefined
    this.#logger.info(`group ${group} is created with the defaults`)
    const config = defaultSubscriptionGroup(group)
    this.put(config)
    return config
  }

  /**
   * As {@link find}, but a light group needs a name that its retry topic can have.
   * @throws {BrokerError} SUBSCRIPTION_GROUP_NOT_EXIST
   */
  existing(group: string): SubscriptionGroupConfig {
    const isUnfit = this.isLight(group) && flawOfGroupName(group) !== undefined
    const config = isUnfit ? undefined : this.find(group)
    if (config !== undefined) return config
    const flaw = flawOfGroupName(group) === undefined ? this.#flawOfTopics(group) : undefined
    const reason = flaw === undefined ? '' : `, and ${flaw} (STORE_NAME_UNSUPPORTED)`
    const remark = `group ${group} does not exist${reason}`
    throw new BrokerError(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, remark)
  }

  /** Whether a group may read a topic (SubscriptionGroupManager.getForbidden). */
  mayRead(group: string, topic: string): boolean {
    return ((this.#forbidden.get(group)?.get(topic) ?? 0) & PERM_READ) === 0
  }

  /**
   * Allows or forbids a group to read a topic, whatever other permissions say (updateForbidden).
   */
  permitRead(group: string, topic: string, isPermitted: boolean): void {
    if (this.mayRead(group, topic) === isPermitted) return
    const topics = this.#forbidden.get(group) ?? new Map<string, number>()
    const forbidden = (topics.get(topic) ?? 0) ^ PERM_READ
    if (forbidden === 0) topics.delete(topic)
    else topics.set(topic, forbidden)
    if (topics.size === 0) this.#forbidden.delete(group)
    else this.#forbidden.set(group, topics)
    this.#changed(group)
    this.#announce([group])
  }

  /** Replaces what a group is forbidden, which are bits of permissions by topic. */
  forbid(group: string, topics: ReadonlyMap<string, number>): void {
    if (topics.size > 0) this.#forbidden.set(group, new Map(topics))
    else if (!this.#forbidden.delete(group)) return
    this.#changed(group)
    this.#announce([group])
  }

  /** Reserves the folders of a group's topics. @throws {BrokerError} INVALID_PARAMETER */
  claim(group: string): void {
    claimTopics(this.#names, topicsOfGroup(group))
  }

  /** @throws as {@link claim} */
  put(config: SubscriptionGroupConfig): void {
    const { groupName } = config
    const isKnown = this.#groups.has(groupName)
    if (!isKnown) this.claim(groupName)
    this.#groups.set(groupName, config)
    this.#changed(groupName, groupName)
    if (isKnown) this.#announce([groupName])
  }

  /** @returns false when the group does not exist. */
  remove(group: string): boolean {
    if (!this.#groups.delete(group)) return false
    this.#forbidden.delete(group)
    this.#changed(group)
    this.#announce([group])
    return true
  }

  /**
   * Calls `listener` with groups that may have been changed or deleted, but not with new ones.
   * @returns a function that ends these calls
   */
  onChange(listener: (groups: ReadonlySet<string>) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Takes over the version of a master's table. */
  adoptVersion(version: DataVersion | undefined): void {
    this.#version.restore(version)
  }

  /**
   * Writes all changes to the disk. @returns false when that failed, see {@link ConfigFile.save}
   */
  save(): Promise<boolean> {
    return this.#file.save()
  }

  /** The pieces of the table's JSON. @param names @default all groups */
  encode(
    forbiddenTable: SubscriptionGroupTable['forbiddenTable'],
    names?: readonly string[],
  ): Buffer[] {
    const frame = {
      dataVersion: this.dataVersion,
      forbiddenTable,
      subscriptionGroupTable: new Map(),
    }
    return this.encoded.within(
      encodeBody(SubscriptionGroupTable, frame),
      'subscriptionGroupTable',
      names,
    )
  }

  table(): SubscriptionGroupTable {
    return {
      dataVersion: this.#version.value,
      forbiddenTable: this.#forbidden,
      subscriptionGroupTable: this.#groups,
    }
  }

  #flawOfTopics(group: string): string | undefined {
    const flaws = topicsOfGroup(group).map((topic) => this.#names.flawOf(topic))
    return flaws.find((flaw) => flaw !== undefined)
  }

  #announce(groups: readonly string[]): void {
    for (const listener of this.#listeners) listener(new Set(groups))
  }

  /** @param entry see {@link ConfigFile.noteChange} */
  #changed(group: string, entry?: string): void {
    this.#version.next()
    this.encoded.note(group)
    this.#file.noteChange(entry)
    this.journal.note(group)
    void this.save()
  }
}
