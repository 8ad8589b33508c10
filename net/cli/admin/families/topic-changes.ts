import type { AdminClient, BrokerTarget, TopicSettings } from '../../../client/admin/index.ts'
import { NAMESPACE_ORDER_TOPIC_CONFIG as namespace } from '../../../protocol/kv-config.ts'
import { namedIn, type SettingsChange, updateEach } from '../kept-settings.ts'
import { NotFoundError } from '../not-found-error.ts'
import { topicsInFile } from '../settings-files.ts'
import { type AdminContext, optional, required, subcommand } from '../subcommand.ts'
import {
  addressOf,
  changeEach,
  TARGET_NAMES,
  TARGET_OPTIONS,
  type Target,
  targetsOf,
} from '../targets.ts'
import { topicSettingsText } from '../topic-text.ts'
import { UsageError } from '../usage-error.ts'
import { CLUSTER, integer, oneOf, PATH, TEXT, TOPIC, TRUE_OR_FALSE } from '../value-kinds.ts'

/** A topic that was created or changed on these brokers. */
interface SavedTopic {
  readonly settings: TopicSettings
  readonly brokers: readonly string[]
  /** Queues of an ordered topic by broker. */
  readonly orderConf?: string | undefined
}

/** A permission before and after a change. */
interface ChangedPermission {
  readonly broker: string
  readonly before: number
  readonly settings: TopicSettings
}

const QUEUE_COUNT_DEFAULT = 8
const PERMISSION_DEFAULT = 6
const PERMISSION_KIND = integer(0, 'perm')
const TOPIC_OPTION = required('t', 'topic', 'name of the topic', TOPIC)
/** Flags of a topic (Java: TopicSysFlag). */
const SYS_FLAG = { unit: 1, unitSubscription: 2 }

export const topicChangeCommands = [
  subcommand({
    name: 'updateTopic',
    about:
      'Creates a topic, or changes it. Queue counts and -o stay unless they are given. ' +
      'Other settings get their default.',
    options: {
      ...TARGET_OPTIONS,
      topicName: TOPIC_OPTION,
      readQueues: optional('r', 'readQueueNums', 'queues to read on each broker', integer(0)),
      writeQueues: optional('w', 'writeQueueNums', 'queues to write on each broker', integer(0)),
      permission: optional('p', 'perm', '2 to write, 4 to read, 6 for both', PERMISSION_KIND),
      attributes: optional('a', 'attributes', 'changes, as +name=value,-name', TEXT),
      isOrdered: optional('o', 'order', 'whether messages are ordered', TRUE_OR_FALSE),
      isUnit: optional('u', 'unit', 'whether it belongs to a unit', TRUE_OR_FALSE),
      hasUnitSubscription: optional('s', 'hasUnitSub', 'whether units read it', TRUE_OR_FALSE),
    },
    oneOf: TARGET_NAMES,
    ask: (admin, options, context) => {
      const { hasUnitSubscription, isUnit, topicName } = options
      const given = {
        topicName,
        readQueueNums: options.readQueues,
        writeQueueNums: options.writeQueues,
        perm: options.permission,
        topicSysFlag: isUnit ?? hasUnitSubscription,
        order: options.isOrdered,
      }
      const asked = {
        topicName,
        readQueueNums: given.readQueueNums ?? QUEUE_COUNT_DEFAULT,
        writeQueueNums: given.writeQueueNums ?? QUEUE_COUNT_DEFAULT,
        perm: given.perm ?? PERMISSION_DEFAULT,
        topicFilterType: 'SINGLE_TAG',
        topicSysFlag:
          (isUnit === true ? SYS_FLAG.unit : 0) |
          (hasUnitSubscription === true ? SYS_FLAG.unitSubscription : 0),
        order: given.order === true,
        attributeChanges: options.attributes,
      }
      return saveTopic(admin, options, context, { name: topicName, asked, named: namedIn(given) })
    },
    text: ({ brokers, orderConf, settings }, { broker }) => {
      if (brokers.length === 0) return []
      const scope = broker === undefined ? 'cluster' : 'broker'
      const created = brokers.map((address) => `create topic to ${address} success.`)
      const order = `set ${scope} orderConf. isOrder=true, orderConf=[${orderConf}]`
      return [...created, ...(orderConf === undefined ? [] : [order]), topicSettingsText(settings)]
    },
  }),
  subcommand({
    name: 'updateTopicList',
    about:
      "Creates or changes the topics in a JSON list, or the user topics in a broker's topics.json.",
    options: { ...TARGET_OPTIONS, path: required('f', 'filename', 'the file', PATH) },
    oneOf: TARGET_NAMES,
    ask: async (admin, { path, ...target }, context) => {
      const changes = await topicsInFile(path)
      const updated = await updateEach(admin, target, context, {
        kind: 'topic',
        changes,
        read: (broker) => admin.topics.configs(broker),
        save: async (broker, topics) =>
          warnOfQueues(context, broker, topics, await admin.topics.changeAll(broker, topics)),
      })
      return updated.map(({ address }) => address)
    },
    text: (brokers) =>
      brokers.map((broker) => {
        return `submit batch of topic config to ${broker} success, please check the result later.`
      }),
  }),
  subcommand({
    name: 'updateTopicPerm',
    about: 'Changes the permission of a topic. All other settings stay.',
    options: {
      ...TARGET_OPTIONS,
      topicName: TOPIC_OPTION,
      permission: required('p', 'perm', '2 to write, 4 to read, 6 for both', PERMISSION_KIND),
    },
    someOf: TARGET_NAMES,
    ask: (admin, { permission, topicName, ...target }, context) =>
      changePermission(admin, target, context, topicName, permission),
    text: (changes, { broker: only }) =>
      changes.flatMap(({ before, broker, settings }) => {
        if (before === settings.perm) return ['new perm equals to the old one!']
        const line = `update topic perm from ${before} to ${settings.perm} in ${broker} success.`
        return only === undefined ? [line] : [line, `${topicSettingsText(settings)}.`]
      }),
  }),
  subcommand({
    name: 'deleteTopic',
    about: 'Deletes a topic and its messages.',
    options: {
      topicName: TOPIC_OPTION,
      cluster: required('c', 'clusterName', 'cluster of the topic', CLUSTER),
    },
    ask: async (admin, { cluster, topicName }) => {
      await admin.topics.delete(topicName, cluster)
      return { topic: topicName, cluster }
    },
    text: ({ cluster, topic }) => [
      `delete topic [${topic}] from cluster [${cluster}] success.`,
      `delete topic [${topic}] from NameServer success.`,
    ],
  }),
  subcommand({
    name: 'updateOrderConf',
    about: 'Shows, sets or deletes the numbers of queues of an ordered topic.',
    options: {
      topicName: TOPIC_OPTION,
      queues: optional('v', 'orderConf', 'queues by broker, as name:4;name:4', TEXT),
      method: required('m', 'method', 'what to do', oneOf('get', 'put', 'delete')),
    },
    ask: async (admin, { method, queues, topicName }) => {
      const orderConf = await orderConfAfter(admin, { method, queues, topicName })
      return { topic: topicName, orderConf }
    },
    text: ({ orderConf, topic }, { method }) => {
      const done = `${method === 'put' ? 'update' : method} orderConf success. topic=[${topic}]`
      return [method === 'delete' ? done : `${done}, orderConf=[${orderConf ?? 'null'}]`]
    },
  }),
]

async function saveTopic(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  change: SettingsChange<TopicSettings>,
): Promise<SavedTopic> {
  const { name, named } = change
  const updated = await updateEach(admin, target, context, {
    kind: 'topic',
    changes: [change],
    read: async (broker) => new Map([[name, await admin.topics.config(broker, name)]]),
    save: async (broker, topics) =>
      warnOfQueues(context, broker, topics, await admin.topics.change(broker, topics[0]!)),
  })
  const brokers = updated.map(({ address }) => address)
  const settings = updated[0]?.settings[0] ?? change.asked
  // An order that only stays leaves the queues that `updateOrderConf` may have set.
  const setsOrder = updated.some(({ before, settings: [saved] }) => {
    const isResized = saved!.writeQueueNums !== before.get(name)?.writeQueueNums
    return saved!.order && (named.has('order') || isResized)
  })
  if (!setsOrder) return { settings, brokers }
  const known = (await admin.brokers.list()).filter(({ address }) => brokers.includes(address))
  const added = known.map(({ address, brokerName }) => {
    return `${brokerName}:${updated[brokers.indexOf(address)]!.settings[0]!.writeQueueNums}`
  })
  const orderConf = added.join(';')
  const key = name
  // Brokers that were not reached keep their queues, or sharding keys would move.
  const before =
    target.broker === undefined && !context.hasFailed() ? '' : await orderConfOf(admin, key)
  const kept = (before ?? '').split(';').filter((part) => {
    return part !== '' && !known.some(({ brokerName }) => part.startsWith(`${brokerName}:`))
  })
  await admin.nameServers.putValue({ namespace, key, value: [...kept, ...added].join(';') })
  return { settings, brokers, orderConf }
}

/** @param remark the broker's warnings, with the numbers of messages that it cannot deliver now */
function warnOfQueues(
  { warn }: AdminContext,
  broker: BrokerTarget,
  topics: readonly TopicSettings[],
  remark: string | undefined,
): void {
  for (const line of remark?.split('\n') ?? [])
    if (line !== '') warn(`${addressOf(broker)}: ${line}`)
  for (const { readQueueNums, topicName, writeQueueNums } of topics) {
    if (writeQueueNums <= readQueueNums) continue
    warn(
      `topic ${topicName}: producers write ${writeQueueNums} queues, ` +
        `but consumers read only ${readQueueNums}`,
    )
  }
}

async function changePermission(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  topic: string,
  perm: number,
): Promise<readonly ChangedPermission[]> {
  const changes: ChangedPermission[] = []
  await changeEach(await targetsOf(admin, target, context, 'masters'), context, async (broker) => {
    const config = await admin.topics.config(broker, topic)
    if (config === undefined) return
    const { attributes: _, ...settings } = { ...config, perm }
    if (config.perm !== perm) await admin.topics.save(broker, settings)
    changes.push({ broker: addressOf(broker), before: config.perm, settings })
  })
  if (changes.length > 0 || context.hasFailed()) return changes
  // Says so when no broker has the topic.
  await admin.topics.route(topic)
  throw new NotFoundError(`other brokers have the topic ${topic}: see agena admin topicRoute`)
}

function orderConfOf(admin: AdminClient, topic: string): Promise<string | undefined> {
  return admin.nameServers.value(namespace, topic)
}

async function orderConfAfter(
  admin: AdminClient,
  given: { readonly method: string; readonly queues?: string | undefined; topicName: string },
): Promise<string | undefined> {
  const { method, queues, topicName } = given
  if (method === 'get') return orderConfOf(admin, topicName)
  if (method === 'delete') await admin.nameServers.deleteValue(namespace, topicName)
  else if (queues === undefined) throw new UsageError('put needs -v, --orderConf')
  else await admin.nameServers.putValue({ namespace, key: topicName, value: queues })
  return queues
}
