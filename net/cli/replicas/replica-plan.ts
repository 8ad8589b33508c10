/**
 * Derives the settings of a master and its slaves from those of one broker:
 *
 *             brokerId   listenPort   haListenPort   storePathRootDir
 *   master    0          PORT         PORT + 1       DIR
 *   replica   1          PORT + 10    PORT + 11      DIR/replica-1
 *   …
 *
 * The master has the folder that a single broker has, so slaves can be added to it at any time.
 * Brokers whose controller elects the master are all alike, so each has a folder with its number,
 * DIR/broker-1 and so on.
 */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { BrokerOptionError } from '../../broker/options/broker-option-error.ts'
import type { BrokerConfig } from '../../broker/options/broker-options.ts'
import { shiftAdvertisedPorts } from '../../protocol/advertised-address.ts'
import { formatAddress } from '../../remoting/address.ts'

/** Distance between the ports of two brokers: a RocketMQ broker uses PORT - 2 to PORT + 1. */
const PORT_STRIDE = 10
const PORT_STEPS = [-2, 0, 1]
/** Below the ports of outgoing connections, which could take one while its broker is down. */
const FREE_PORTS_START = 12_000
const FREE_PORTS_COUNT = 7000
const PORT_MAX = 0xffff
const PORT_ATTEMPTS = 50
const ANY_HOSTS: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' }

/** Brokers with their names for the log. Each of the lists starts when the one before runs. */
export type StartPlan = readonly (readonly {
  readonly name: string
  readonly config: BrokerConfig
}[])[]

/**
 * The settings of a master and `slaveCount` slaves. Slaves ask their master for its name when they
 * start for the first time.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID` for the settings of a slave, and when there
 * are not enough ports
 */
export async function planReplicas(config: BrokerConfig, slaveCount: number): Promise<StartPlan> {
  if (config.brokerRole === 'SLAVE') throw invalid('--replicas starts a master, not a SLAVE')
  const master = await withPortsFor(config, slaveCount + 1)
  const { listenHost, listenPort, haListenPort } = master
  const slaveOf = formatAddress(ANY_HOSTS[listenHost] ?? listenHost, listenPort)
  const slaves = Array.from({ length: slaveCount }, (_, index) => {
    const brokerId = index + 1
    const { logDirectories: _own, readOnlyLogDirectories: _old, ...store } = master.store
    const slave: BrokerConfig = {
      ...master,
      brokerRole: 'SLAVE',
      brokerId,
      slaveOf,
      inSyncReplicas: 1,
      listenPort: listenPort + brokerId * PORT_STRIDE,
      haListenPort: haListenPort + brokerId * PORT_STRIDE,
      advertisedAddresses: shiftAdvertisedPorts(master.advertisedAddresses, brokerId * PORT_STRIDE),
      grpcAdvertisedAddresses: shiftAdvertisedPorts(
        master.grpcAdvertisedAddresses,
        brokerId * PORT_STRIDE,
      ),
      metricsPromExporterPort: shifted(master.metricsPromExporterPort, brokerId),
      grpcServerPort: shifted(master.grpcServerPort, brokerId),
      storeDirectory: join(master.storeDirectory, `replica-${brokerId}`),
      store: Object.freeze(store),
    }
    return { name: `replica-${brokerId}`, config: Object.freeze(slave) }
  })
  return [[{ name: 'master', config: master }], slaves]
}

/**
 * The settings of `count` brokers whose controller elects the master.
 * @throws {BrokerOptionError} `BROKER_OPTION_INVALID` when there are not enough ports
 */
export async function planCluster(config: BrokerConfig, count: number): Promise<StartPlan> {
  const first = await withPortsFor(config, count)
  const { logDirectories: _own, readOnlyLogDirectories: _old, ...store } = first.store
  const brokers = Array.from({ length: count }, (_, index) => {
    const distance = index * PORT_STRIDE
    const listenPort = first.listenPort + distance
    const broker: BrokerConfig = {
      ...first,
      enableControllerMode: true,
      brokerRole: 'SLAVE',
      minInSyncReplicas: Math.max(first.minInSyncReplicas, majorityOf(count)),
      listenPort,
      haListenPort: first.haListenPort + distance,
      advertisedAddresses: shiftAdvertisedPorts(first.advertisedAddresses, distance),
      grpcAdvertisedAddresses: shiftAdvertisedPorts(first.grpcAdvertisedAddresses, distance),
      metricsPromExporterPort: shifted(first.metricsPromExporterPort, index),
      grpcServerPort: shifted(first.grpcServerPort, index),
      storeDirectory: join(first.storeDirectory, `broker-${index + 1}`),
      store: Object.freeze(store),
    }
    // Controllers tell brokers apart by their addresses, too.
    return { name: formatAddress(first.brokerIP1, listenPort), config: Object.freeze(broker) }
  })
  return [brokers]
}

function shifted(port: number, index: number): number {
  return port === 0 ? 0 : port + index * PORT_STRIDE
}

function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1
}

/** The settings with ports for the first broker that leave room for all. */
async function withPortsFor(config: BrokerConfig, count: number): Promise<BrokerConfig> {
  const first = config.listenPort === 0 ? await withFreePorts(config, count) : config
  const { listenPort, haListenPort } = first
  const needed = Math.max(listenPort, haListenPort) + (count - 1) * PORT_STRIDE
  if (needed <= PORT_MAX) return first
  const ports = `listenPort ${listenPort} and haListenPort ${haListenPort}`
  throw invalid(`${ports} leave no room for ${count} brokers, ${PORT_STRIDE} ports apart`)
}

/** Other brokers have to find a restarted one again, so it gets fixed ports. */
async function withFreePorts(config: BrokerConfig, count: number): Promise<BrokerConfig> {
  const distances = Array.from({ length: count }, (_, index) => index * PORT_STRIDE)
  for (let attempt = 0; attempt < PORT_ATTEMPTS; attempt += 1) {
    const listenPort = FREE_PORTS_START + Math.floor(Math.random() * FREE_PORTS_COUNT)
    const ports = distances.flatMap((distance) =>
      PORT_STEPS.map((step) => listenPort + distance + step),
    )
    const found = await Promise.all(ports.map((port) => isFree(config.listenHost, port)))
    if (found.every(Boolean)) {
      return Object.freeze({ ...config, listenPort, haListenPort: listenPort + 1 })
    }
  }
  throw invalid(`found no free ports for ${count} brokers: name the first with --broker-port`)
}

async function isFree(host: string, port: number): Promise<boolean> {
  const server = createServer().listen({ host, port })
  try {
    await once(server, 'listening')
  } catch (error) {
    if (systemErrorCode(error) === 'EADDRINUSE') return false
    throw error
  }
  await once(server.close(), 'close')
  return true
}

function invalid(message: string): BrokerOptionError {
  return new BrokerOptionError('BROKER_OPTION_INVALID', message)
}
