/** The servers of a deployment: in processes that a generator can kill, or in that of a test. */
import { silentLogger as logger } from '../../../../engine/base/logger.ts'
import { NameServer } from '../../../../net/namesrv/index.ts'
import { AgenaProcess } from '../../../helpers/agena-process.ts'
import type { LocalGroup } from '../../../helpers/replicas/local-group.ts'
import { asProcess } from '../../../helpers/replicas/process-kind.ts'

export interface Server {
  readonly address: string
  stop(signal: NodeJS.Signals): Promise<unknown>
}

export interface Servers {
  /** @param etcdUrl with it, the name server elects masters */
  startNameServer(etcdUrl: string | undefined): Promise<Server>
  /** @param settings as `key=value` */
  startBroker(group: LocalGroup, name: string, settings: readonly string[]): Promise<unknown>
}

export const OWN_PROCESSES: Servers = {
  async startNameServer(etcdUrl) {
    const controller = etcdUrl === undefined ? [] : ['--controller', etcdUrl]
    const server = new AgenaProcess(['namesrv', '--port', '0', ...controller])
    return { address: (await server.ready())['namesrv']!, stop: (signal) => server.stop(signal) }
  },
  startBroker: (group, name, settings) => group.start(name, asProcess(), settings),
}

export const THIS_PROCESS: Servers = {
  async startNameServer(etcdUrl) {
    const controllerEtcdUrls = etcdUrl === undefined ? undefined : [etcdUrl]
    const server = await NameServer.start({ port: 0, controllerEtcdUrls, logger })
    return { address: server.address, stop: () => server.close() }
  },
  startBroker: (group, name, settings) => group.startBroker(name, settings),
}
