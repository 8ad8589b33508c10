/** Subcommands about RocksDB, in which brokers of Apache RocketMQ may keep tables and queues. */
import { systemClock } from '../../../../engine/base/real-timers.ts'
import { encodeHeaderFields } from '../../../protocol/header-table.ts'
import { decodeBody } from '../../../protocol/json-shape.ts'
import { RequestCode } from '../../../protocol/request-code.ts'
import {
  CheckRocksdbQueuesHeader,
  ExportRocksdbConfigHeader,
  RocksdbQueuesCheck,
} from '../../../protocol/rocksdb.ts'
import { optional, required, subcommand } from '../subcommand.ts'
import { addressOf, TARGET_NAMES, TARGET_OPTIONS, targetsOf } from '../targets.ts'
import { UnsupportedError } from '../unsupported-error.ts'
import {
  BROKER_ADDRESS,
  CLUSTER,
  integer,
  PATH,
  TEXT,
  TOPIC,
  TRUE_OR_FALSE,
} from '../value-kinds.ts'

const javaFeature = 'RocksDB'
const TABLES = 'topics;subscriptionGroups;consumerOffsets'
const CHECK_FAILED = 3
const MS_PER_MONTH = 30 * 86_400_000

export const rocksdbCommands = [
  subcommand({
    name: 'rocksDBConfigToJson',
    about: 'Makes brokers write tables from RocksDB to JSON files.',
    options: {
      broker: optional('b', 'brokerAddr', 'only this broker', BROKER_ADDRESS),
      cluster: optional('c', 'cluster', 'the masters of this cluster', CLUSTER),
      table: optional('t', 'configType', 'only this table', TEXT),
      path: optional('p', 'configPath', 'not supported: folder of a RocksDB', PATH),
      file: optional('e', 'exportFile', 'not supported: file to write', PATH),
      isJson: optional('j', 'jsonEnable', 'not supported: whether to print JSON', TRUE_OR_FALSE),
    },
    ask: async (admin, { broker, cluster, table = TABLES }, context) => {
      if (broker === undefined && cluster === undefined) throw noFiles()
      const extFields = encodeHeaderFields(ExportRocksdbConfigHeader, { configType: table })
      const brokers = await targetsOf(admin, { broker, cluster }, context, 'masters')
      for (const one of brokers) {
        await admin.ask(one, RequestCode.EXPORT_ROCKSDB_CONFIG_TO_JSON, { extFields })
      }
      return brokers.map(addressOf)
    },
    text: (_, { broker }) => {
      const place = broker === undefined ? 'all brokers in cluster' : 'broker'
      return [`Use [rpc mode] call ${place} to export to json file `, 'broker export done.']
    },
  }),
  subcommand({
    name: 'checkRocksdbCqWriteProgress',
    about: 'Makes brokers compare consume queues in RocksDB with those in files.',
    options: {
      cluster: required('c', 'cluster', 'the cluster', CLUSTER),
      topic: optional('t', 'topic', 'only this topic', TOPIC),
      from: optional(
        'cf',
        'checkFrom',
        'oldest store time, in ms; default 30 days ago',
        integer(0),
      ),
    },
    ask: async (admin, { cluster, from = systemClock() - MS_PER_MONTH, topic = '' }) => {
      const header = { topic, checkStoreTime: from }
      const extFields = encodeHeaderFields(CheckRocksdbQueuesHeader, header)
      const code = RequestCode.CHECK_ROCKSDB_CQ_WRITE_PROGRESS
      const brokers = await admin.brokers.inCluster(cluster)
      return Promise.all(
        brokers
          .filter(({ brokerId }) => brokerId === 0)
          .map(async (broker) => {
            const { body } = await admin.ask(broker, code, { extFields })
            return { brokerName: broker.brokerName, ...decodeBody(RocksdbQueuesCheck, body) }
          }),
      )
    },
    text: (checks) =>
      checks.map(({ brokerName, checkResult, checkStatus }) => {
        return checkStatus === CHECK_FAILED
          ? `${brokerName} check error, please check log... errInfo: ${checkResult}`
          : `${brokerName} check doing, please wait and get the result from log... `
      }),
  }),
  subcommand({
    name: 'exportMetadataInRocksDB',
    about: 'Not supported: use rocksDBConfigToJson.',
    options: {
      path: required('p', 'path', 'folder of a RocksDB', PATH),
      table: required('t', 'configType', 'topics or subscriptionGroups', TEXT),
      isJson: optional('j', 'jsonEnable', 'whether to print JSON', TRUE_OR_FALSE),
    },
    javaFeature,
    ask: () => Promise.reject(noFiles()),
    text: () => [],
  }),
  subcommand({
    name: 'exportPopRecord',
    about: 'Makes brokers move the records of popped messages out of RocksDB.',
    options: {
      ...TARGET_OPTIONS,
      isDry: optional('d', 'dryRun', 'whether to change nothing', TRUE_OR_FALSE),
    },
    someOf: TARGET_NAMES,
    javaFeature: 'POP records in RocksDB',
    ask: async (admin, { isDry = false, ...target }, context) => {
      const names = new Map<string, string>()
      for (const broker of await targetsOf(admin, target, context, 'all')) {
        const settings = await admin.brokers.config(broker)
        if (!isDry) await admin.ask(broker, RequestCode.POP_ROLLBACK)
        names.set(addressOf(broker), settings.get('brokerName') ?? '')
      }
      return names
    },
    text: (names, { isDry = false }) =>
      [...names].map(([address, name]) => {
        return `Export broker records, brokerName=${name}, brokerAddr=${address}, dryRun=${isDry}`
      }),
  }),
]

function noFiles(): UnsupportedError {
  const message =
    'Agena reads no RocksDB files: with rocksDBConfigToJson -b or -c, brokers write JSON'
  return new UnsupportedError(message)
}
