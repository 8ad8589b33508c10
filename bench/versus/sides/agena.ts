import { join } from 'node:path'
import { freeBrokerPort, freePort } from '../../../scripts/java/free-ports.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { AgenaProgram, commandLineOf } from '../../agena-program.ts'
import { groupOf } from './paused-processes.ts'
import { brokerSettings, type Side, type SideOptions } from './side.ts'

const LARGE_HOST = `--import=${new URL('../../large-host.js', import.meta.url).href}`

/** Starts a name server and a broker of Agena, each in a process of its own. */
export async function startAgena(options: SideOptions, ownSettings: object = {}): Promise<Side> {
  const { dataDirectory, scratch, protection, networkThreads, build = packageRoot } = options
  const start = (words: readonly string[], nodeOptions: readonly string[] = []) =>
    AgenaProgram.start(words, scratch, nodeOptions, 'ignore', commandLineOf(build))
  const nameServerProgram = await start(['namesrv', '-p', '0'])
  const nameServer = nameServerProgram.fact('namesrv')
  const grpcServerPort = options.hasGrpc === true ? await freePort() : undefined
  const metricsPort = options.hasMetrics === true ? await freePort() : undefined
  const all = {
    ...brokerSettings(options),
    // Most rows have no consumer, and may write more than a small disk holds.
    keepUnconsumedMessages: false,
    ...ownSettings,
    ...protection?.settings,
    ...(networkThreads !== undefined && { networkThreads }),
    ...(options.backlogDisk !== undefined && { blockHashBytesPerSecond: 0 }),
    ...(grpcServerPort !== undefined && { grpcServerPort }),
    ...(metricsPort !== undefined && {
      metricsExporterType: 'PROM',
      metricsPromExporterPort: metricsPort,
    }),
  }
  // Slaves need a fixed port beside the one for clients.
  const port = options.copies === undefined ? 0 : await freeBrokerPort()
  const place = ['-n', nameServer, '--data', dataDirectory, '--broker-port', String(port)]
  const nodeOptions = networkThreads === 'auto' ? [LARGE_HOST] : []
  const startMs = performance.now()
  const broker = await start(['broker', ...place, ...setWords(all)], nodeOptions)
  const readyMs = performance.now() - startMs
  const slave = ['broker', '--slave-of', broker.fact('broker'), '--data', join(scratch, 'slave')]
  const ofSlave = {
    keepUnconsumedMessages: false,
    ...protection?.settings,
    flushDiskType: brokerSettings(options)['flushDiskType']!,
  }
  const slaves = options.copies && [
    await start([...slave, '--broker-port', '0', ...setWords(ofSlave)]),
  ]
  return {
    name: 'Agena',
    nameServer,
    nameServerPid: nameServerProgram.pid,
    broker: broker.fact('broker'),
    brokerPid: broker.pid,
    grpcEndpoint: grpcServerPort === undefined ? undefined : `127.0.0.1:${grpcServerPort}`,
    dataDirectory,
    metricsUrl: metricsPort === undefined ? undefined : `http://127.0.0.1:${metricsPort}/metrics`,
    readyMs,
    ...groupOf([...(slaves ?? []), broker, nameServerProgram]),
  }
}

export function setWords(settings: object = {}): string[] {
  return Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`])
}
