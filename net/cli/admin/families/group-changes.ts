import type { GroupSettings } from '../../../client/admin/index.ts'
import { parseAttributeChanges } from '../../../protocol/attribute-changes.ts'
import { DeleteSubscriptionRequestHeader } from '../../../protocol/group-query.ts'
import { encodeHeaderFields } from '../../../protocol/header-table.ts'
import { decodeBody } from '../../../protocol/json-shape.ts'
import { RequestCode } from '../../../protocol/request-code.ts'
import { defaultSubscriptionGroup, GroupRetryPolicy } from '../../../protocol/subscription-group.ts'
import { deadLetterTopicOf, retryTopicOf } from '../../../protocol/system-topics.ts'
import { groupConfigText } from '../group-text.ts'
import { namedIn, updateEach } from '../kept-settings.ts'
import { groupsInFile } from '../settings-files.ts'
import { optional, required, subcommand, type ValueKind } from '../subcommand.ts'
import { changeEach, TARGET_NAMES, TARGET_OPTIONS, targetsOf } from '../targets.ts'
import { UsageError } from '../usage-error.ts'
import { GROUP, integer, oneOf, PATH, TEXT, TOPIC, TRUE_OR_FALSE } from '../value-kinds.ts'

const GROUP_OPTION = required('g', 'groupName', 'name of the group', GROUP)
const BROKER_ID = integer(0, 'id')

const RETRY_POLICY: ValueKind<GroupRetryPolicy> = {
  placeholder: 'json',
  read: (text) => {
    try {
      return decodeBody(GroupRetryPolicy, Buffer.from(text))
    } catch {
      throw new UsageError(
        'must be like {"type":"CUSTOMIZED","customizedRetryPolicy":{"next":[1000,5000]}}',
      )
    }
  },
}

/** The options of `updateSubGroup` that are settings of a group. */
interface GivenSettings {
  readonly groupName: string
  readonly consumeEnable: boolean | undefined
  readonly consumeFromMinEnable: boolean | undefined
  readonly consumeBroadcastEnable: boolean | undefined
  readonly consumeMessageOrderly: boolean | undefined
  readonly retryQueueNums: number | undefined
  readonly retryMaxTimes: number | undefined
  readonly groupRetryPolicy: GroupRetryPolicy | undefined
  readonly brokerId: number | undefined
  readonly whichBrokerWhenConsumeSlowly: number | undefined
  readonly notifyConsumerIdsChangedEnable: boolean | undefined
  readonly attributeChanges: string | undefined
}

export const groupChangeCommands = [
  subcommand({
    name: 'updateSubGroup',
    about:
      'Creates a consumer group, or changes it. -q and -o stay unless they are given. ' +
      'Other settings get their default.',
    options: {
      ...TARGET_OPTIONS,
      groupName: GROUP_OPTION,
      consumeEnable: optional('s', 'consumeEnable', 'whether it may consume', TRUE_OR_FALSE),
      consumeFromMinEnable: optional(
        'm',
        'consumeFromMinEnable',
        'whether a new group begins with the oldest message',
        TRUE_OR_FALSE,
      ),
      consumeBroadcastEnable: optional(
        'd',
        'consumeBroadcastEnable',
        'whether broadcasting is allowed',
        TRUE_OR_FALSE,
      ),
      consumeMessageOrderly: optional(
        'o',
        'consumeMessageOrderly',
        'whether messages are consumed in order',
        TRUE_OR_FALSE,
      ),
      retryQueueNums: optional('q', 'retryQueueNums', 'queues for retries', integer(0)),
      retryMaxTimes: optional('r', 'retryMaxTimes', 'retries before a dead letter', integer(-1)),
      groupRetryPolicy: optional('p', 'groupRetryPolicy', 'delays between retries', RETRY_POLICY),
      brokerId: optional('i', 'brokerId', 'broker to consume from, 0 is the master', BROKER_ID),
      whichBrokerWhenConsumeSlowly: optional(
        'w',
        'whichBrokerWhenConsumeSlowly',
        'broker to consume old messages from',
        BROKER_ID,
      ),
      notifyConsumerIdsChangedEnable: optional(
        'a',
        'notifyConsumerIdsChanged',
        'whether brokers notify consumers of membership changes',
        TRUE_OR_FALSE,
      ),
      attributeChanges: optional('', 'attributes', 'changes, as +name=value,-name', TEXT),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { broker, cluster, ...given }, context) => {
      const change = { name: given.groupName, asked: settingsOf(given), named: namedIn(given) }
      const updated = await updateEach(admin, { broker, cluster }, context, {
        kind: 'group',
        changes: [change],
        // The request for a single group would create it.
        read: (one) => admin.groups.configs(one),
        save: (one, [settings]) => admin.groups.save(one, settings!),
      })
      const settings = updated[0]?.settings[0] ?? change.asked
      return { settings, brokers: updated.map(({ address }) => address) }
    },
    text: ({ brokers, settings }) => {
      const lines = brokers.map((broker) => `create subscription group to ${broker} success.`)
      return brokers.length === 0 ? [] : [...lines, settingsText(settings)]
    },
  }),
  subcommand({
    name: 'updateSubGroupList',
    about:
      'Creates or changes the groups in a JSON list, or the user groups in a ' +
      "broker's subscriptionGroup.json.",
    options: { ...TARGET_OPTIONS, path: required('f', 'filename', 'the file', PATH) },
    oneOf: TARGET_NAMES,
    ask: async (admin, { path, ...target }, context) => {
      const changes = await groupsInFile(path)
      const updated = await updateEach(admin, target, context, {
        kind: 'group',
        changes,
        read: (broker) => admin.groups.configs(broker),
        save: (broker, groups) => admin.groups.saveAll(broker, groups),
      })
      return updated.map(({ address }) => address)
    },
    text: (brokers, { cluster }) =>
      brokers.map((broker) => {
        const what = cluster === undefined ? 'group' : 'subscription group'
        return `submit batch of ${what} config to ${broker} success, please check the result later.`
      }),
  }),
  subcommand({
    name: 'deleteSubGroup',
    about: 'Deletes a consumer group. With -c also its topics for retries and dead letters.',
    options: {
      ...TARGET_OPTIONS,
      group: GROUP_OPTION,
      withOffsets: optional('r', 'removeOffset', 'whether to delete its offsets', TRUE_OR_FALSE),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { group, withOffsets, ...target }, context) => {
      const brokers = await targetsOf(admin, target, context, 'masters')
      const changed = await changeEach(brokers, context, (broker) => {
        return admin.groups.deleteOn(broker, group, withOffsets === true)
      })
      // A broker that has kept the group still needs them.
      if (target.cluster === undefined || changed.length < brokers.length) return changed
      for (const topic of [retryTopicOf(group), deadLetterTopicOf(group)]) {
        await admin.topics.delete(topic, target.cluster).catch(context.report)
      }
      return changed
    },
    text: (brokers, { cluster, group }) => {
      const end = cluster === undefined ? 'success.' : `in cluster [${cluster}] success.`
      return brokers.map((broker) => {
        return `delete subscription group [${group}] from broker [${broker}] ${end}`
      })
    },
  }),
  subcommand({
    name: 'deleteSubscription',
    about: 'Declares that a group no longer reads a topic. Its offsets stay. Only for Agena.',
    options: {
      ...TARGET_OPTIONS,
      group: GROUP_OPTION,
      topic: required('t', 'topic', 'name of the topic', TOPIC),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { group, topic, ...target }, context) => {
      const extFields = encodeHeaderFields(DeleteSubscriptionRequestHeader, { group, topic })
      return changeEach(
        await targetsOf(admin, target, context, 'masters'),
        context,
        async (broker) => {
          await admin.ask(broker, RequestCode.DELETE_SUBSCRIPTION, { extFields })
        },
      )
    },
    text: (brokers, { group, topic }) =>
      brokers.map((broker) => `group ${group} no longer reads ${topic} on ${broker}`),
  }),
  subcommand({
    name: 'setConsumeMode',
    about: 'Sets how a group gets the messages of a topic.',
    options: {
      ...TARGET_OPTIONS,
      topic: required('t', 'topicName', 'name of the topic', TOPIC),
      consumerGroup: GROUP_OPTION,
      mode: required('m', 'mode', 'whether consumers pull or pop', oneOf('PULL', 'POP')),
      popShareQueueNum: optional(
        'q',
        'popShareQueueNum',
        'other consumers that pop from the same queues, default all',
        integer(0),
      ),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { broker, cluster, popShareQueueNum = 0, ...given }, context) => {
      const mode = { ...given, popShareQueueNum }
      const targets = await targetsOf(admin, { broker, cluster }, context, 'masters')
      const brokers = await changeEach(targets, context, (one) => {
        return admin.groups.setRequestMode(one, mode)
      })
      return { ...mode, brokers }
    },
    text: ({ brokers, consumerGroup, mode, popShareQueueNum, topic }) => {
      if (brokers.length === 0) return []
      const place = `topic[${topic}] group[${consumerGroup}]`
      return [
        ...brokers.map((broker) => `set consume mode to ${broker} success.`),
        `${place} consume mode[${mode}] popShareQueueNum[${popShareQueueNum}]`,
      ]
    },
  }),
]

function settingsOf(given: GivenSettings): GroupSettings {
  const { attributes: _, ...defaults } = {
    ...defaultSubscriptionGroup(given.groupName),
    // `mqadmin` has other defaults for these than a broker.
    consumeFromMinEnable: false,
    consumeBroadcastEnable: false,
  }
  const present = Object.entries(given).filter(([, value]) => value !== undefined)
  return { ...defaults, ...Object.fromEntries(present) }
}

/** With the changes of attributes in place of the attributes, as `mqadmin` prints them. */
function settingsText({ attributeChanges, ...settings }: GroupSettings): string {
  const changes = parseAttributeChanges(attributeChanges).map(({ name, value }) => {
    return [`${value === undefined ? '-' : '+'}${name}`, value ?? ''] as const
  })
  return groupConfigText({ ...settings, attributes: new Map(changes) })
}
