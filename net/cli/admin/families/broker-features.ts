/** Subcommands about features of brokers that few clusters use. */
import type { AdminClient, BrokerTarget, ClusterBroker } from '../../../client/admin/index.ts'
import { AddBrokerHeader, RemoveBrokerHeader } from '../../../protocol/broker-container.ts'
import { encodeHeaderFields } from '../../../protocol/header-table.ts'
import { formatJavaProperties } from '../../../protocol/java-properties.ts'
import { RequestCode } from '../../../protocol/request-code.ts'
import { localTime, prettyJson } from '../java-format.ts'
import { type AdminContext, required, subcommand } from '../subcommand.ts'
import {
  addressOf,
  changeEach,
  TARGET_NAMES,
  TARGET_OPTIONS,
  type Target,
  targetsOf,
} from '../targets.ts'
import { UsageError } from '../usage-error.ts'
import { ADDRESS, BROKER_ADDRESS, GROUP, integer, oneOf, PATH, TEXT } from '../value-kinds.ts'

const CONTAINER = required('c', 'brokerContainerAddr', 'the container', ADDRESS)
const TIMER_ENGINES = { R: 'ROCKSDB_TIMELINE', F: 'FILE_TIME_WHEEL' } as const
/** Ext fields with these names (Java: MessageConst, FIleReadaheadMode). */
const TIMER_ENGINE_FIELD = 'E_T'
const READ_AHEAD_FIELD = 'READ_AHEAD_MODE'

/** The text that a broker answered with. */
interface Answer {
  readonly broker: string
  /** Address of its master, for a replica. */
  readonly master: string | undefined
  readonly text: string | undefined
}

export const brokerFeatureCommands = [
  subcommand({
    name: 'resetMasterFlushOffset',
    about: 'Sets the offset up to which a replica takes its master to have flushed the log.',
    options: {
      broker: required('b', 'brokerAddr', 'the replica', BROKER_ADDRESS),
      offset: required('o', 'offset', 'physical offset', integer(0, 'offset')),
    },
    ask: async (admin, { broker, offset }) => {
      const extFields = new Map([['masterFlushOffset', String(offset)]])
      await admin.ask(broker, RequestCode.RESET_MASTER_FLUSH_OFFSET, { extFields })
      return { broker, offset }
    },
    text: ({ offset }) => [`reset master flush offset to ${offset} success`],
  }),
  subcommand({
    name: 'setCommitLogReadAheadMode',
    about: 'Sets the read-ahead mode of the commit log.',
    options: {
      ...TARGET_OPTIONS,
      mode: required('m', 'commitLogReadAheadMode', '0 to read ahead, 1 not to', oneOf('0', '1')),
    },
    someOf: TARGET_NAMES,
    ask: (admin, { mode, ...target }, context) =>
      askEach(admin, target, context, async (broker) => {
        const extFields = new Map([[READ_AHEAD_FIELD, mode]])
        const answer = await admin.ask(broker, RequestCode.SET_COMMITLOG_READ_MODE, { extFields })
        return answer.remark
      }),
    text: (answers, { broker }) =>
      answers.flatMap((answer) => [
        titleOf(answer, broker),
        `commitLog set readAhead mode rstStr${answer.text ?? 'null'}`,
      ]),
  }),
  subcommand({
    name: 'getColdDataFlowCtrInfo',
    about: 'Shows the groups that are throttled for reading cold data.',
    options: TARGET_OPTIONS,
    someOf: TARGET_NAMES,
    ask: (admin, target, context) =>
      askEach(admin, target, context, async (broker) => {
        const { body } = await admin.ask(broker, RequestCode.GET_COLD_DATA_FLOW_CTR_INFO)
        return body.length === 0 ? undefined : body.toString('utf8')
      }),
    text: (answers, { broker }) =>
      answers.flatMap((answer) => {
        const { text } = answer
        const missing = `Broker[${answer.broker}] has no cold ctr table !`
        return [
          titleOf(answer, broker),
          ...(text === undefined ? [missing] : withTimes(text).split('\n')),
        ]
      }),
  }),
  subcommand({
    name: 'updateColdDataFlowCtrGroupConfig',
    about: 'Limits how much cold data a group reads.',
    options: {
      ...TARGET_OPTIONS,
      group: required('g', 'consumerGroup', 'the group', GROUP),
      threshold: required('v', 'threshold', 'bytes per minute', TEXT),
    },
    someOf: TARGET_NAMES,
    javaFeature: 'flow control of cold data',
    ask: async (admin, { group, threshold, ...target }, context) => {
      const body = Buffer.from(formatJavaProperties([[group, threshold]]))
      const code = RequestCode.UPDATE_COLD_DATA_FLOW_CTR_CONFIG
      return changeEach(
        await targetsOf(admin, target, context, 'masters'),
        context,
        async (broker) => {
          await admin.ask(broker, code, { body })
        },
      )
    },
    text: (brokers) =>
      brokers.map((broker) => `updateColdDataFlowCtrGroupConfig success, ${broker}`),
  }),
  subcommand({
    name: 'removeColdDataFlowCtrGroupConfig',
    about: 'Removes the limit of updateColdDataFlowCtrGroupConfig.',
    options: { ...TARGET_OPTIONS, group: required('g', 'consumerGroup', 'the group', GROUP) },
    someOf: TARGET_NAMES,
    javaFeature: 'flow control of cold data',
    ask: async (admin, { group, ...target }, context) => {
      const code = RequestCode.REMOVE_COLD_DATA_FLOW_CTR_CONFIG
      return changeEach(
        await targetsOf(admin, target, context, 'masters'),
        context,
        async (broker) => {
          await admin.ask(broker, code, { body: Buffer.from(group) })
        },
      )
    },
    text: (brokers) =>
      brokers.map((broker) => `remove broker cold read threshold success, ${broker}`),
  }),
  subcommand({
    name: 'switchTimerEngine',
    about: 'Selects the storage engine for scheduled messages.',
    options: {
      ...TARGET_OPTIONS,
      engine: required('e', 'engineType', 'R for RocksDB, F for files', oneOf('R', 'F')),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { engine, ...target }, context) => {
      const extFields = new Map([[TIMER_ENGINE_FIELD, engine]])
      return changeEach(
        await targetsOf(admin, target, context, 'masters'),
        context,
        async (broker) => {
          await admin.ask(broker, RequestCode.SWITCH_TIMER_ENGINE, { extFields })
        },
      )
    },
    text: (brokers, { engine }) =>
      brokers.map((broker) => `switchTimerEngine to ${TIMER_ENGINES[engine]} success, ${broker}`),
  }),
  subcommand({
    name: 'addBroker',
    about: 'Starts a broker in a container.',
    options: {
      container: CONTAINER,
      path: required('b', 'brokerConfigPath', 'its settings, on the host of the container', PATH),
    },
    javaFeature: 'containers',
    ask: async (admin, { container, path }) => {
      const extFields = encodeHeaderFields(AddBrokerHeader, { configPath: path })
      await admin.ask(container, RequestCode.ADD_BROKER, { extFields })
      return { container }
    },
    text: ({ container }) => [`add broker to ${container} success`],
  }),
  subcommand({
    name: 'removeBroker',
    about: 'Stops a broker in a container.',
    options: {
      container: CONTAINER,
      identity: required('b', 'brokerIdentity', 'the broker, as cluster:name:id', TEXT),
    },
    javaFeature: 'containers',
    ask: async (admin, { container, identity }) => {
      const [brokerClusterName, brokerName, id] = identity.split(':').map((part) => part.trim())
      if (!brokerClusterName || !brokerName || !/^\d+$/.test(id ?? '')) {
        throw new UsageError('-b, --brokerIdentity must be cluster:name:id')
      }
      const header = { brokerClusterName, brokerName, brokerId: Number(id) }
      const extFields = encodeHeaderFields(RemoveBrokerHeader, header)
      await admin.ask(container, RequestCode.REMOVE_BROKER, { extFields })
      return { container }
    },
    text: ({ container }) => [`remove broker from ${container} success`],
  }),
]

/** Asks each broker that the options choose, replicas too. */
async function askEach(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  ask: (broker: BrokerTarget) => Promise<string | undefined>,
): Promise<readonly Answer[]> {
  const brokers = await targetsOf(admin, target, context, 'all')
  const masters = new Map(brokers.filter(isClusterMaster).map((one) => [one.brokerName, one]))
  const answers: Answer[] = []
  for (const broker of brokers) {
    const isReplica = typeof broker !== 'string' && broker.brokerId !== 0
    const master = isReplica ? masters.get(broker.brokerName)?.address : undefined
    answers.push({ broker: addressOf(broker), master, text: await ask(broker) })
  }
  return answers
}

function isClusterMaster(broker: BrokerTarget): broker is ClusterBroker {
  return typeof broker !== 'string' && broker.brokerId === 0
}

/** @param only the broker of the option `-b` */
function titleOf({ broker, master }: Answer, only: string | undefined): string {
  if (only !== undefined) return ` ============${only}============`
  if (master === undefined) return ` ============Master: ${broker}============`
  return ` ============My Master: ${master}=====Slave: ${broker}============`
}

/** The table of {@link RequestCode.GET_COLD_DATA_FLOW_CTR_INFO} with readable times. */
function withTimes(text: string): string {
  const table = JSON.parse(text) as {
    runtimeTable?: Record<string, { lastColdReadTimeMills?: number; createTimeMills?: number }>
  }
  const groups = Object.entries(table.runtimeTable ?? {}).map(([group, state]) => {
    const { createTimeMills = 0, lastColdReadTimeMills = 0, ...rest } = state
    const lastColdReadTimeFormat = localTime(lastColdReadTimeMills)
    const createTimeFormat = localTime(createTimeMills)
    return [group, { ...rest, lastColdReadTimeFormat, createTimeFormat }] as const
  })
  return prettyJson({ ...table, runtimeTable: Object.fromEntries(groups) })
}
