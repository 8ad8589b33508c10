/** Files with the settings of many topics or groups: a JSON list, or the table of a broker. */

import { readFile } from 'node:fs/promises'
import { ProtocolError } from '../../protocol/errors.ts'
import { decodeFile } from '../../protocol/json-file.ts'
import { type JsonShape, list } from '../../protocol/json-shape.ts'
import {
  SubscriptionGroupConfig,
  SubscriptionGroupTable,
} from '../../protocol/subscription-group.ts'
import {
  isSystemTopic,
  MEMBER_TOPIC_PREFIX,
  REVIVE_TOPIC_PREFIX,
  replyTopicOf,
} from '../../protocol/system-topics.ts'
import { TextEncodingError } from '../../protocol/text-encoding.ts'
import { TopicConfig, TopicConfigTable } from '../../protocol/topic-config.ts'
import { namedIn, type SettingsChange } from './kept-settings.ts'
import { isUserGroup } from './user-tables.ts'

/** @throws {ProtocolError} @throws {TextEncodingError} both with the file's name */
export function topicsInFile(path: string): Promise<SettingsChange<TopicConfig>[]> {
  const shape = listOrTable(
    TopicConfig,
    (one) => one.topicName,
    'topicConfigTable',
    (...table) => {
      const topics = TopicConfigTable.read(...table).topicConfigTable
      const own = new Set([...topics.keys()].flatMap(ownTopicsNamedBy))
      return [...topics.values()].filter(({ topicName }) => {
        return !isSystemTopic(topicName) && !own.has(topicName)
      })
    },
  )
  return decodeNamed(shape, path)
}

/** @throws as {@link topicsInFile} */
export function groupsInFile(path: string): Promise<SettingsChange<SubscriptionGroupConfig>[]> {
  const shape = listOrTable(
    SubscriptionGroupConfig,
    (one) => one.groupName,
    'subscriptionGroupTable',
    (...table) => {
      const groups = SubscriptionGroupTable.read(...table).subscriptionGroupTable
      return [...groups.values()].filter(({ groupName }) => isUserGroup(groupName))
    },
  )
  return decodeNamed(shape, path)
}

/** A broker has topics with its name and its cluster's. Two system topics tell these names. */
function ownTopicsNamedBy(topic: string): string[] {
  if (topic.startsWith(MEMBER_TOPIC_PREFIX)) return [topic.slice(MEMBER_TOPIC_PREFIX.length)]
  if (!topic.startsWith(REVIVE_TOPIC_PREFIX)) return []
  const cluster = topic.slice(REVIVE_TOPIC_PREFIX.length)
  return [cluster, replyTopicOf(cluster)]
}

function listOrTable<Entry extends { readonly attributes: Map<string, string> }>(
  entry: JsonShape<Entry>,
  nameOf: (entry: Entry) => string,
  member: string,
  readTable: JsonShape<Entry[]>['read'],
): JsonShape<SettingsChange<Entry>[]> {
  const entries = list(entry)
  const changeOf = (asked: Entry, given: object): SettingsChange<Entry> => {
    return { name: nameOf(asked), asked, named: namedIn(given) }
  }
  return {
    write: (changes) => entries.write(changes.map(({ asked }) => asked)),
    read(value, path, misspelt) {
      if (Array.isArray(value)) {
        return entries
          .read(value, path, misspelt)
          .map((one, at) => changeOf(one, Object(value[at])))
      }
      if (typeof value === 'object' && value !== null && member in value) {
        return readTable(value, path, misspelt).map((one) =>
          changeOf(withAttributeChanges(one), one),
        )
      }
      const message = `it must contain a JSON list, or an object with ${member}`
      throw new ProtocolError('PROTOCOL_BODY_INVALID', path, message)
    },
  }
}

/** A table has the values of attributes, and a request their changes. */
function withAttributeChanges<Entry extends { readonly attributes: Map<string, string> }>(
  entry: Entry,
): Entry {
  const changes = [...entry.attributes].map(([name, value]) => [`+${name}`, value] as const)
  return { ...entry, attributes: new Map(changes) }
}

async function decodeNamed<Value>(shape: JsonShape<Value>, path: string): Promise<Value> {
  const contents = await readFile(path)
  try {
    return decodeFile(shape, contents)
  } catch (error) {
    if (error instanceof ProtocolError || error instanceof TextEncodingError) {
      error.message = `${path}: ${error.message}`
    }
    throw error
  }
}
