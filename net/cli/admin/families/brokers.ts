import type { AdminClient, BrokerTarget } from '../../../client/admin/index.ts'
import { format } from '../java-format.ts'
import { type AdminContext, optional, required, subcommand } from '../subcommand.ts'
import {
  addressOf,
  changeEach,
  TARGET_NAMES,
  TARGET_OPTIONS,
  type Target,
  targetsOf,
} from '../targets.ts'
import { BROKER_ADDRESS, CLUSTER, TEXT } from '../value-kinds.ts'

/** Texts of one broker by name, such as its state or its settings. */
interface BrokerTexts {
  readonly address: string
  /** Address of its master, for a replica. */
  readonly master?: string | undefined
  readonly values: ReadonlyMap<string, string>
}

/** For commands that choose all clusters without an option. */
const ANY_TARGET = {
  broker: optional('b', 'brokerAddr', 'only this broker', BROKER_ADDRESS),
  cluster: optional('c', 'cluster', 'only this cluster', CLUSTER),
} as const

export const brokerCommands = [
  subcommand({
    name: 'brokerStatus',
    about: 'Shows the state of brokers: version, throughput, queues, disk.',
    options: TARGET_OPTIONS,
    oneOf: TARGET_NAMES,
    ask: (admin, target, context) =>
      textsOf(admin, target, context, (broker) => admin.brokers.runtime(broker)),
    text: (brokers, { broker }) =>
      brokers.flatMap(({ address, values }) =>
        sorted(values).map(([name, value]) => {
          const row = format('%-32s: %s', name, value)
          return broker === undefined ? format('%-24s %s', address, row) : row
        }),
      ),
  }),
  subcommand({
    name: 'getBrokerConfig',
    about: 'Shows the settings of brokers.',
    options: TARGET_OPTIONS,
    oneOf: TARGET_NAMES,
    ask: (admin, target, context) =>
      textsOf(admin, target, context, (broker) => admin.brokers.config(broker)),
    text: (brokers, { broker }) =>
      brokers.flatMap(({ address, master, values }) => {
        const rows = sorted(values).map(([name, value]) => format('%-50s=  %s', name, value))
        const place = master === undefined ? 'Master: ' : `My Master: ${master}=====Slave: `
        return [
          `============${broker === undefined ? place : ''}${address}============`,
          ...rows,
          '',
        ]
      }),
  }),
  subcommand({
    name: 'updateBrokerConfig',
    about: 'Changes a setting of brokers.',
    options: {
      ...TARGET_OPTIONS,
      withReplicas: optional('a', 'updateAllBroker', 'replicas of the cluster too', TEXT),
      key: required('k', 'key', 'name of the setting, as in broker.conf', TEXT),
      value: required('v', 'value', 'its new value', TEXT),
    },
    someOf: TARGET_NAMES,
    ask: async (admin, { key, value, withReplicas, ...target }, context) => {
      const which = withReplicas === undefined || withReplicas === 'false' ? 'masters' : 'all'
      const all = await targetsOf(admin, target, context, 'all', which === 'all' ? 'all' : 'tables')
      const isMaster = (broker: BrokerTarget) => typeof broker === 'string' || broker.brokerId === 0
      const brokers = which === 'all' ? all : all.filter(isMaster)
      if (brokers.length < all.length) {
        context.warn('slaves keep their own value, also after a failover: add -a true')
      }
      const settings = new Map([[key, value]])
      return changeEach(brokers, context, async (broker) => {
        const warning = await admin.brokers.changeConfig(broker, settings)
        if (warning !== undefined) context.warn(`${addressOf(broker)}: ${warning}`)
      })
    },
    text: (brokers) => brokers.map((broker) => `update broker config success, ${broker}`),
  }),
  subcommand({
    name: 'cleanExpiredCQ',
    about: 'Deletes consume queues whose messages have expired.',
    options: ANY_TARGET,
    ask: (admin, target, context) =>
      clean(admin, target, context, (broker) => admin.brokers.cleanExpiredQueues(broker)),
    text: (cleaned) => [cleaned.length > 0 ? 'success' : 'false'],
  }),
  subcommand({
    name: 'deleteExpiredCommitLog',
    about: 'Deletes expired files of the commit log now.',
    options: ANY_TARGET,
    ask: (admin, target, context) =>
      clean(admin, target, context, (broker) => admin.brokers.deleteExpiredCommitLogs(broker)),
    text: (cleaned) => [cleaned.length > 0 ? 'success' : 'false'],
  }),
  subcommand({
    name: 'cleanUnusedTopic',
    about: 'Deletes the queues of topics that do not exist any more.',
    options: ANY_TARGET,
    ask: (admin, target, context) =>
      clean(admin, target, context, (broker) => admin.brokers.cleanUnusedTopics(broker)),
    text: (cleaned) => [cleaned.length > 0 ? 'success' : 'false'],
  }),
]

/** Reads the texts of each broker that the options choose. */
async function textsOf(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  read: (broker: BrokerTarget) => Promise<ReadonlyMap<string, string>>,
): Promise<readonly BrokerTexts[]> {
  const brokers = await targetsOf(admin, target, context, 'all')
  const masterOf = (broker: BrokerTarget): string | undefined => {
    if (typeof broker === 'string' || broker.brokerId === 0) return undefined
    const group = brokers.filter((other) => typeof other !== 'string')
    const sameGroup = group.filter(({ brokerName }) => brokerName === broker.brokerName)
    return sameGroup.find(({ brokerId }) => brokerId === 0)?.address ?? 'NO_MASTER'
  }
  return Promise.all(
    brokers.map(async (broker) => {
      return { address: addressOf(broker), master: masterOf(broker), values: await read(broker) }
    }),
  )
}

function sorted(values: ReadonlyMap<string, string>): readonly (readonly [string, string])[] {
  return [...values].sort(([left], [right]) => (left < right ? -1 : 1))
}

async function clean(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  change: (broker: BrokerTarget) => Promise<void>,
): Promise<readonly string[]> {
  return changeEach(await targetsOf(admin, target, context, 'all', 'all'), context, change)
}
