/** The servers of a deployment: in processes that a generator can kill, or in that of a test. */
import { silentLogger as logger } from '../../../../engine/base/logger.ts'
import { Broker } from '../../../../net/broker/broker.ts'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { NameServer } from '../../../../net/namesrv/index.ts'
import { AgenaProcess } from '../../../helpers/agena-process.ts'

export interface Server {
  readonly address: string
  stop(signal: NodeJS.Signals): Promise<unknown>
}

export interface Servers {
  /** @param etcdUrl with it, the name server elects masters */
  startNameServer(etcdUrl: string | undefined): Promise<Server>
  /** @param settings as `key=value` */
  startBroker(settings: readonly string[]): Promise<Server>
}

export const OWN_PROCESSES: Servers = {
  startNameServer(etcdUrl) {
    const controller = etcdUrl === undefined ? [] : ['--controller', etcdUrl]
    return startProcess('namesrv', ['--port', '0', ...controller])
  },
  startBroker: (settings) =>
    startProcess(
      'broker',
      settings.flatMap((line) => ['--set', line]),
    ),
}

/** These servers stop in order, whatever the signal. */
export const THIS_PROCESS: Servers = {
  async startNameServer(etcdUrl) {
    const controllerEtcdUrls = etcdUrl === undefined ? undefined : [etcdUrl]
    const server = await NameServer.start({ port: 0, controllerEtcdUrls, logger })
    return { address: server.address, stop: () => server.close() }
  },
  async startBroker(overrides) {
    const broker = await Broker.start(parseBrokerConfig({ overrides }).config, { logger })
    return { address: broker.listenAddress, stop: () => broker.close() }
  },
}

async function startProcess(command: string, words: readonly string[]): Promise<Server> {
  const server = new AgenaProcess([command, ...words])
  return { address: (await server.ready())[command]!, stop: (signal) => server.stop(signal) }
}
