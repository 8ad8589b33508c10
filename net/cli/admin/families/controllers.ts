import { shown } from '../java-format.ts'
import { flag, optional, required, subcommand } from '../subcommand.ts'
import { UsageError } from '../usage-error.ts'
import { ADDRESS, ADDRESSES, BROKER, CLUSTER, IDS, integer, TEXT } from '../value-kinds.ts'
import { settingLines } from './name-servers.ts'

const CONTROLLER = required('a', 'controllerAddress', 'a controller', ADDRESS)
const CONTROLLERS = required('a', 'controllerAddress', 'controllers', ADDRESSES)
const BROKER_OPTION = required('bn', 'brokerName', 'name of the group', BROKER)

export const controllerCommands = [
  subcommand({
    name: 'getControllerMetaData',
    about: 'Lists the controllers and their leader.',
    options: { controller: CONTROLLER },
    ask: (admin, { controller }) => admin.controllers.metadata(controller),
    text: ({ controllerLeaderAddress, controllerLeaderId, group, peers }) => [
      '',
      `#ControllerGroup\t${group}`,
      `#ControllerLeaderId\t${controllerLeaderId}`,
      `#ControllerLeaderAddress\t${controllerLeaderAddress}`,
      ...peers.split(';').flatMap((peer) => (peer === '' ? [] : [`#Peer:\t${peer}`])),
    ],
  }),
  subcommand({
    name: 'getControllerConfig',
    about: 'Shows the settings of controllers.',
    options: { controllers: CONTROLLERS },
    ask: (admin, { controllers }) =>
      Promise.all(
        controllers.map(async (address) => {
          return { address, settings: await admin.controllers.config(address) }
        }),
      ),
    text: (servers) => servers.flatMap(settingLines),
  }),
  subcommand({
    name: 'updateControllerConfig',
    about: 'Changes a setting of controllers.',
    options: {
      controllers: CONTROLLERS,
      key: required('k', 'key', 'name of the setting', TEXT),
      value: required('v', 'value', 'its new value', TEXT),
    },
    ask: async (admin, { controllers, key, value }) => {
      const settings = new Map([[key, value]])
      for (const address of controllers) await admin.controllers.updateConfig(address, settings)
      return { controllers, key, value }
    },
    text: ({ controllers, key, value }) => [
      `update controller config success!${shown(controllers)}`,
      `${key} : ${value}`,
    ],
  }),
  subcommand({
    name: 'electMaster',
    about: 'Elects a broker as the master of its group.',
    options: {
      controller: CONTROLLER,
      brokerId: required('b', 'brokerId', 'id of the new master', integer(0, 'id')),
      brokerName: BROKER_OPTION,
      clusterName: required('c', 'clusterName', 'cluster of the group', CLUSTER),
    },
    ask: (admin, { controller, ...broker }) => admin.controllers.electMaster(controller, broker),
    text: (master, { brokerName, clusterName }) => [
      '',
      `#ClusterName\t${clusterName}`,
      `#BrokerName\t${brokerName}`,
      `#BrokerMasterAddr\t${master.masterAddress}`,
      `#MasterEpoch\t${master.masterEpoch}`,
      `#SyncStateSetEpoch\t${master.syncStateSetEpoch}`,
      ...[...master.brokerAddrs].map(([id, address]) => `\t#Broker\t${id}\t${address}`),
    ],
  }),
  subcommand({
    name: 'cleanBrokerMetadata',
    about: 'Removes lost brokers from the metadata of the controllers.',
    options: {
      controller: CONTROLLER,
      brokerIds: optional('b', 'brokerControllerIdsToClean', 'only these ids, as 1;2', IDS),
      brokerName: BROKER_OPTION,
      clusterName: optional('c', 'clusterName', 'cluster of the group', CLUSTER),
      withLiving: flag('l', 'cleanLivingBroker', 'also running brokers'),
    },
    ask: async (admin, { controller, ...brokers }) => {
      if (!brokers.withLiving && brokers.clusterName === undefined) {
        throw new UsageError('-c, --clusterName is missing; only -l works without it')
      }
      await admin.controllers.forgetBrokers(controller, brokers)
      return { brokerName: brokers.brokerName }
    },
    text: ({ brokerName }) => [`clear broker ${brokerName} metadata from controller success!`],
  }),
]
