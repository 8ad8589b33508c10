/** The topics of this broker, in `config/topics.json` (TopicConfigManager). */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { BytesMap } from '../../../engine/base/bytes-map.ts'
import { StoreError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import {
  flawOfLightName,
  isLightName,
  LIGHT_PREFIX,
  liteTopicOf,
} from '../../../engine/format/light-names.ts'
import { DataVersion } from '../../protocol/data-version.ts'
import {
  boolean,
  encodeBody,
  namedMap,
  object,
  optional,
  type ShapeOf,
} from '../../protocol/json-shape.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  deadLetterTopicOf,
  isSystemTopic,
  RETRY_PREFIX,
  retryTopicOf,
  SYSTEM_TOPICS,
  TIMER_TOPIC,
} from '../../protocol/system-topics.ts'
import { TopicConfig } from '../../protocol/topic-config.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { ConfigFile } from '../base/config-file.ts'
import { EncodedEntries } from '../base/encoded-entries.ts'
import { TableJournal } from '../base/table-journal.ts'
import { TableVersion } from '../base/table-version.ts'
import type { BrokerField } from '../options/settings-table.ts'
import { type SystemTopicOptions, systemTopics, topicConfig } from './first-topics.ts'
import { isInheritedPermission, PERM_INHERIT } from './permission.ts'
import { ANY_NAMES, claimTopics, type StorableNames } from './storable-names.ts'
import { Topic } from './topic.ts'
import { isPriorityTopic } from './topic-attributes.ts'

/** DLQ_NUMS_PER_GROUP. */
const DEAD_LETTER_QUEUE_NUMS = 1
/** Bits of a topic's sysFlag (TopicSysFlag). */
const UNIT_FLAG = 1 << 0
const UNIT_SUB_FLAG = 1 << 1

/** `TopicConfigTable` in the file and for slaves. RocketMQ skips the additional members. */
export const SavedTopics = object({
  dataVersion: optional(DataVersion),
  resolvesEndpoints: optional(boolean),
  separatesNamespaces: optional(boolean),
  topicConfigTable: namedMap(TopicConfig, 'topicName'),
})
export type SavedTopics = ShapeOf<typeof SavedTopics>

/**
 * What `auto` means for `grpcRoutes` and `grpcNamespaces`. A new store has both marks. A broker
 * that lacks such a behaviour drops its mark when it writes the table.
 */
export type StoreMarks = Pick<SavedTopics, 'resolvesEndpoints' | 'separatesNamespaces'>

export interface TopicForSend {
  readonly topic: string
  /** A new topic inherits the queues and the permission of this one. */
  readonly defaultTopic: string
  /** Number of queues that the sender asks for. */
  readonly queueNums: number
  readonly remoteAddress: string
  readonly isUnit: boolean
  /** @default none */
  readonly attributes?: ReadonlyMap<string, string> | undefined
}

interface TopicOptions extends SystemTopicOptions {
  /** @default false */
  readonly enableLmq?: boolean
}

export class TopicConfigs implements Capability {
  readonly journal = new TableJournal()
  /** For the file, registrations and listings. */
  readonly encoded = new EncodedEntries((name) => {
    const topic = this.find(name)
    return topic && encodeBody(TopicConfig, topic.config).toString()
  })
  readonly #file: ConfigFile<SavedTopics>
  readonly #options: TopicOptions
  readonly #logger: Logger
  readonly #names: StorableNames
  readonly #topics = new Map<string, Topic>()
  /** The keys of deleted topics stay until they are the majority. */
  readonly #byBytes = new BytesMap<Topic | undefined>()
  readonly #version = new TableVersion()
  /** System topics of this broker, including those with the cluster's and the broker's names. */
  readonly #systemNames = new Set<string>()
  readonly #listeners: ((topic: string) => void)[] = []
  /** Whether there was a saved table at the start. */
  readonly hadTable: boolean
  #marks: StoreMarks

  /**
   * Reads the table, and adds missing system topics.
   * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`
   * @throws {StoreError} `STORE_NAME_UNSUPPORTED`
   */
  constructor(
    configDirectory: string,
    options: TopicOptions,
    logger: Logger,
    storable = ANY_NAMES,
  ) {
    this.#file = new ConfigFile({
      path: join(configDirectory, 'topics.json'),
      shape: SavedTopics,
      content: () =>
        this.encoded.within(encodeBody(SavedTopics, this.pack(new Map())), 'topicConfigTable'),
      additions: (names) => ({
        version: this.dataVersion,
        entries: names.map((name) => [name, encodeBody(TopicConfig, this.existing(name).config)]),
      }),
      logger,
    })
    this.#options = options
    this.#logger = logger
    this.#names = storable
    for (const config of systemTopics(options)) {
      this.#systemNames.add(config.topicName)
      this.#set(config)
    }
    const saved = this.#file.load()
    for (const config of saved?.topicConfigTable.values() ?? []) this.#set(config)
    storable.adopt([...SYSTEM_TOPICS, TIMER_TOPIC, ...this.#topics.keys()])
    const hidden = [...this.#topics.keys()].find((name) => this.#isLight(name))
    if (hidden !== undefined) {
      const remedy = 'start without enableLmq, and delete the topic'
      const message = `topic ${hidden} has the name of a light queue: ${remedy}`
      throw new StoreError('STORE_NAME_UNSUPPORTED', message)
    }
    this.hadTable = saved !== undefined
    this.#marks = marksOf(saved ?? { resolvesEndpoints: true, separatesNamespaces: true })
    this.#version.restore(saved?.dataVersion)
  }

  get dataVersion(): DataVersion {
    return this.#version.value
  }

  get marks(): StoreMarks {
    return this.#marks
  }

  setMarks(marks: StoreMarks): void {
    if (isDeepStrictEqual(marksOf(marks), this.#marks)) return
    this.#marks = marksOf(marks)
    this.#noteChange()
  }

  get size(): number {
    return this.#topics.size
  }

  /** Names of all system topics (Java: TopicValidator.getSystemTopicSet). */
  get systemNames(): string[] {
    return [...new Set([...SYSTEM_TOPICS, ...this.#systemNames])]
  }

  find(topic: string): Topic | undefined {
    return this.#topics.get(topic)
  }

  /**
   * Like {@link find}, for consumers. A light queue is a topic with one queue that needs no
   * creation. That of a lite topic needs its parent, and has the parent's permission.
   */
  findForReading(name: string): Topic | undefined {
    if (!this.#isLight(name)) return this.find(name)
    if (flawOfLightName(name) !== undefined) return undefined
    const lite = liteTopicOf(name)
    if (lite === undefined) return new Topic(topicConfig(name, 1))
    const parent = this.find(lite.parent)
    return parent && new Topic(topicConfig(name, 1, parent.config.perm))
  }

  /** @throws {BrokerError} TOPIC_NOT_EXIST */
  existing(name: string): Topic {
    const topic = this.find(name)
    if (topic !== undefined) return topic
    throw new BrokerError(ResponseCode.TOPIC_NOT_EXIST, `topic[${name}] not exist`)
  }

  /** Finds a topic by its name's bytes. */
  findBytes(bytes: Buffer, start: number, end: number): Topic | undefined {
    return this.#byBytes.get(bytes, start, end, 0)
  }

  values(): IterableIterator<Topic> {
    return this.#topics.values()
  }

  /**
   * Whether a topic is a system topic, which nobody may change or delete
   * (TopicValidator.isSystemTopic).
   */
  isSystem(topic: string): boolean {
    return isSystemTopic(topic) || this.#systemNames.has(topic)
  }

  /** Whether the store's file system can have a folder for a topic. */
  isStorable(topic: string): boolean {
    return this.#names.flawOf(topic) === undefined && !this.#isLight(topic)
  }

  /** Reserves that folder. @throws {BrokerError} INVALID_PARAMETER with the reason */
  claim(topic: string): void {
    if (this.#isLight(topic)) {
      const remark = `${topic} is no topic: ${LIGHT_PREFIX} names are light queues (enableLmq)`
      throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
    }
    claimTopics(this.#names, [topic])
  }

  /** Adds or replaces a topic. @throws as {@link claim} */
  put(config: TopicConfig): Topic {
    const isNew = this.find(config.topicName) === undefined
    if (isNew) this.claim(config.topicName)
    const topic = this.#set(config)
    this.#noteChange(config.topicName)
    if (isNew) topic.madeByChange = this.journal.count
    this.#announce(config.topicName)
    return topic
  }

  remove(name: string): void {
    const nameBytes = this.find(name)?.nameBytes
    if (nameBytes === undefined) return
    this.#topics.delete(name)
    this.#byBytes.set(nameBytes, 0, nameBytes.length, 0, undefined)
    if (this.#byBytes.size > 2 * this.size) this.#byBytes.removeWhere((one) => one === undefined)
    this.encoded.note(name)
    this.#noteChange(name)
    this.#announce(name)
  }

  /** The given topics with the state of the whole table, for slaves. */
  pack(topicConfigTable: Map<string, TopicConfig>): SavedTopics {
    const { dataVersion } = this
    return { dataVersion, topicConfigTable, ...this.#marks }
  }

  /** Takes over that state from a master. */
  adoptState(saved: SavedTopics): void {
    this.setMarks(saved)
    this.#version.restore(saved.dataVersion)
  }

  /** The next version of the table comes from the master of a new epoch (`stateVersion`). */
  enterEpoch(epoch: number): void {
    this.#version.next(epoch)
    // No topic has this name: slaves get only the version.
    this.journal.note('')
  }

  /**
   * Marks topics as ordered for which the name servers have an order configuration
   * (updateOrderTopicConfig).
   */
  markOrdered(names: Iterable<string>): void {
    for (const name of names) {
      const config = this.find(name)?.config
      if (config !== undefined && !config.order) this.put({ ...config, order: true })
    }
  }

  /** Announces all topics as changed, because the broker's permission applies to all of them. */
  renew(): void {
    this.#noteChange()
    for (const topic of this.#topics.values()) {
      topic.change(topic.config)
      this.#announce(topic.name)
    }
  }

  /** The name servers need a new version to notice a changed permission. */
  onSettingsChange(fields: ReadonlySet<string>): void {
    if (fields.has('brokerPermission' satisfies BrokerField)) this.renew()
  }

  /** Calls `listener` with the name of every topic that is added, changed or deleted. */
  onChange(listener: (topic: string) => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Creates a topic for its first message, from the default topic that the sender names
   * (createTopicInSendMessageMethod).
   * @returns undefined when that is off, or the default topic is missing or is no template
   */
  createForSend(request: TopicForSend): Topic | undefined {
    const { topic, defaultTopic, queueNums } = request
    const parent = this.find(defaultTopic)
    // Java applies the setting only to TBW102, and lets a sender name the cluster's topic instead.
    const isOff = !this.#options.autoCreateTopicEnable
    if (parent === undefined || isOff || !isInheritedPermission(parent.config.perm))
      return undefined
    const count = Math.max(0, Math.min(queueNums, parent.config.writeQueueNums))
    this.claim(topic)
    this.#logger.info(
      `topic ${topic} with ${count} queues is created from ${defaultTopic} ` +
        `for ${request.remoteAddress}`,
    )
    return this.put({
      ...topicConfig(topic, count, parent.config.perm & ~PERM_INHERIT),
      attributes: new Map(request.attributes),
      topicFilterType: parent.config.topicFilterType,
      topicSysFlag: request.isUnit ? unitFlagOf(topic) : 0,
    })
  }

  /**
   * The retry topic of a group. It is created if it is missing
   * (createTopicInSendMessageBackMethod).
   */
  createRetryTopic(group: string, queueNums: number, isUnit = false): Topic {
    const name = retryTopicOf(group)
    const topicSysFlag = isUnit ? unitFlagOf(name) : 0
    const known = this.find(name)
    if (known === undefined) return this.put({ ...topicConfig(name, queueNums), topicSysFlag })
    // It was made while the group wanted no retries.
    if (known.queueCount > 0 || queueNums <= 0) return known
    return this.put({ ...known.config, readQueueNums: queueNums, writeQueueNums: queueNums })
  }

  /**
   * The queue for a message that has waited for this one. If the topic has given it up
   * meanwhile, or is about to, that is one of those that stay.
   */
  queueIdFor(name: string, queueId: number): number {
    const config = this.find(name)?.config
    if (config === undefined) return queueId
    const count = Math.min(config.readQueueNums || Infinity, config.writeQueueNums || Infinity)
    if (queueId < count) return queueId
    return isPriorityTopic(config) ? count - 1 : queueId % count
  }

  /** The topic of a group's dead letters. It is created if it is missing. */
  createDeadLetterTopic(group: string): Topic {
    const name = deadLetterTopicOf(group)
    return this.find(name) ?? this.put(topicConfig(name, DEAD_LETTER_QUEUE_NUMS))
  }

  /**
   * Writes all changes to the disk. @returns false when that failed, see {@link ConfigFile.save}
   */
  save(): Promise<boolean> {
    return this.#file.save()
  }

  #isLight(name: string): boolean {
    return this.#options.enableLmq === true && isLightName(name)
  }

  #set(config: TopicConfig): Topic {
    this.encoded.note(config.topicName)
    let topic = this.#topics.get(config.topicName)
    if (topic === undefined) {
      topic = new Topic(config)
      this.#topics.set(topic.name, topic)
      this.#byBytes.set(topic.nameBytes, 0, topic.nameBytes.length, 0, topic)
    } else {
      topic.change(config)
    }
    return topic
  }

  /** @param topic the only one that was added, changed or removed. @default any may differ */
  #noteChange(topic?: string): void {
    this.#version.next()
    this.#file.noteChange(topic !== undefined && this.#topics.has(topic) ? topic : undefined)
    this.journal.note(topic)
    void this.save()
  }

  #announce(topic: string): void {
    for (const listener of this.#listeners) listener(topic)
  }
}

function marksOf({ resolvesEndpoints, separatesNamespaces }: StoreMarks): StoreMarks {
  return {
    resolvesEndpoints: resolvesEndpoints || undefined,
    separatesNamespaces: separatesNamespaces || undefined,
  }
}

/** The flag of a topic that belongs to a unit. Retry topics have another one. */
function unitFlagOf(topic: string): number {
  return topic.startsWith(RETRY_PREFIX) ? UNIT_SUB_FLAG : UNIT_FLAG
}
