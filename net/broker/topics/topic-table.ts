import { describeError } from '../../../engine/base/errors.ts'
import type { Store } from '../../../workers/store/store.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import { TopicConfig } from '../../protocol/topic-config.ts'
import { type KeyedTable, keyedTable, type SharedTable, sortedByKey } from '../base/keyed-table.ts'
import { TableJournal } from '../base/table-journal.ts'
import { pollVersioned } from '../base/table-version.ts'
import { type SystemTopicOptions, systemTopics } from './first-topics.ts'
import { isFifoTopic, isLiteTopic, wantsWholeBatches } from './topic-attributes.ts'
import { SavedTopics, type StoreMarks, type TopicConfigs } from './topic-configs.ts'
import type { TopicDeletions } from './topic-deletions.ts'
import { type RetryOwnerParts, removeTopicWithRetries } from './topic-removal.ts'

export interface TopicTableParts extends RetryOwnerParts {
  readonly config: SystemTopicOptions
  readonly deletions: Pick<TopicDeletions, 'delete' | 'whenDone'>
  readonly groups: { get(group: string): unknown }
  readonly store: Pick<Store, 'keepBatches'>
}

/** The topics. Shards share them, apart from those that each broker makes for itself. */
export function topicTable(parts: TopicTableParts): KeyedTable {
  const { topics, groups, logger } = parts
  const own = new Set(systemTopics(parts.config).map(({ topicName }) => topicName))
  // A broker finds the name of such a topic taken unless it has created the topic itself.
  const isPopRetry = (name: string) =>
    name.startsWith(RETRY_PREFIX) && groups.get(name.slice(RETRY_PREFIX.length)) === undefined
  return keyedTable<TopicConfig, SavedTopics>({
    file: 'config/topics.json',
    journal: topics.journal,
    keys: () => [...topics.values()].map(({ name }) => name),
    get: (name) => topics.find(name)?.config,
    set: (name, config) => (config === undefined ? topics.remove(name) : void topics.put(config)),
    save: () => topics.save(),
    poll: (master) =>
      pollVersioned(master, topics.dataVersion, {
        code: RequestCode.GET_ALL_TOPIC_CONFIG,
        smallPage: { topicSeq: '0', maxTopicNum: '1' },
      }),
    replicas: {
      shape: SavedTopics,
      pack: (entries) => topics.pack(entries),
      unpack: (snapshot) => snapshot.topicConfigTable,
      onAdopted: (snapshot) => topics.adoptState(snapshot),
    },
    shards: {
      format(config) {
        const attributes = sortedByKey(config.attributes)
        return encodeBody(TopicConfig, { ...config, attributes }).toString()
      },
      parse: (text) => decodeBody(TopicConfig, Buffer.from(text)),
      put(name, config) {
        if (own.has(name)) return undefined
        if (wantsWholeBatches(config)) return putBatchTopic(parts, config)
        return void topics.put(config)
      },
      remove(name) {
        if (own.has(name)) return
        removeTopicWithRetries(parts, name).catch((error: unknown) => {
          logger.warn(`the queues of topic ${name} are not deleted yet: ${describeError(error)}`)
        })
      },
      isLocal: (name) => own.has(name) || isPopRetry(name),
      // With more queues, its producers would choose others for the same keys.
      maySpread(name) {
        const { config } = topics.existing(name)
        return !config.order && !isFifoTopic(config) && !isLiteTopic(config)
      },
      extras: [
        sharedMark(topics, 'separatesNamespaces', 'namespaces', 'separate'),
        sharedMark(topics, 'resolvesEndpoints', 'endpoints', 'resolve'),
      ],
    },
  })
}

/** If its queues cannot keep batches whole, they split them, which loses no message. */
async function putBatchTopic(parts: TopicTableParts, config: TopicConfig): Promise<void> {
  const { deletions, logger, store, topics } = parts
  const { topicName } = config
  try {
    await deletions.whenDone(topicName)
    await store.keepBatches(topicName)
  } catch (error) {
    logger.error(`topic ${topicName} cannot keep batches whole: ${describeError(error)}`)
  }
  topics.put(config)
}

/** A new shard beside older ones has to treat gRPC clients as they do. */
function sharedMark(
  topics: TopicConfigs,
  mark: keyof StoreMarks,
  name: string,
  key: string,
): SharedTable {
  const set = (isSet: boolean) => topics.setMarks({ ...topics.marks, [mark]: isSet })
  return {
    name,
    journal: new TableJournal(),
    keys: () => [key],
    read: () => String(topics.marks[mark] === true),
    write: (_key, value) => set(value === 'true'),
    remove: () => set(false),
  }
}
