import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freeBrokerPort, freePort } from '../../scripts/java/free-ports.ts'
import { JavaProcess } from '../../scripts/java/java-process.ts'
import { type JavaToolchain, resolveJavaToolchain } from '../../scripts/java/java-toolchain.ts'
import {
  type Cluster,
  type NameServerPeer,
  type PeerOptions,
  sharedBrokerSettings,
} from './cluster.ts'

const READY_TIMEOUT_MS = 120_000
const HEAP_MIB = 700

/** Settings that only Java has: small files, and loopback addresses where possible. */
const JAVA_BROKER_SETTINGS: Readonly<Record<string, string>> = {
  bindAddress: '127.0.0.1',
  mappedFileSizeTimerLog: '1048576',
  enableCompaction: 'false',
  // On a busy machine the default of one second would refuse messages.
  osPageCacheBusyTimeOutMills: '10000',
  // A thread of the broker spins until this interval has passed once. The default is 10 s.
  transactionMetricFlushInterval: '300',
  // Each flush compares the 38 MB of the timer wheel byte by byte. An orderly stop flushes too.
  timerFlushIntervalMs: '3600000',
}

/** RocketMQ's default, for a broker that is killed while it has messages with a delivery time. */
export const TIMER_FLUSHES = { timerFlushIntervalMs: '1000' }

export interface JavaPeerOptions extends PeerOptions {
  /**
   * Also accepts TLS, with a self-signed certificate. RocketMQ generates one for each listener,
   * which takes much of its startup time.
   * @default false
   */
  readonly acceptsTls?: boolean
}

/** Starts a broker of Apache RocketMQ, with a name server unless one is given. */
export async function startJavaBroker(options: JavaPeerOptions): Promise<Cluster> {
  const roles: string[] = []
  const { ports } = options
  const nameServer = options.nameServer ?? `127.0.0.1:${ports?.nameServer ?? (await freePort())}`
  if (options.nameServer === undefined) roles.push(...(await nameServerRole(options, nameServer)))
  const port = ports?.broker ?? (await freeBrokerPort())
  const dataDirectory = options.dataDirectory ?? join(options.scratch, 'store')
  const settings = {
    ...sharedBrokerSettings,
    ...JAVA_BROKER_SETTINGS,
    storePathCommitLog: join(dataDirectory, 'commitlog'),
    ...options.settings,
    namesrvAddr: nameServer,
    listenPort: String(port),
    storePathRootDir: dataDirectory,
  }
  roles.push('broker', await writeProperties(options.scratch, 'broker.conf', settings))
  const host = await startHost(options, roles)
  return {
    nameServer,
    broker: `127.0.0.1:${port}`,
    dataDirectory,
    stop: () => host.stop(),
    kill: () => host.kill(),
  }
}

/** Starts a name server of Apache RocketMQ alone. @param options `settings` are its own */
export async function startJavaNameServer(
  options: Pick<PeerOptions, 'scratch' | 'settings'>,
): Promise<NameServerPeer> {
  const nameServer = `127.0.0.1:${await freePort()}`
  const roles = await nameServerRole(options, nameServer, options.settings)
  const host = await startHost(options, roles)
  return { nameServer, stop: () => host.stop(), kill: () => host.kill() }
}

async function nameServerRole(
  options: Pick<PeerOptions, 'scratch'>,
  address: string,
  settings: PeerOptions['settings'] = {},
): Promise<string[]> {
  const path = await writeProperties(options.scratch, 'namesrv.conf', {
    ...settings,
    listenPort: address.split(':')[1] ?? '',
    bindAddress: '127.0.0.1',
    kvConfigPath: join(options.scratch, 'kv-config.json'),
    configStorePath: join(options.scratch, 'namesrv.properties'),
  })
  return ['namesrv', path]
}

async function startHost(
  { scratch, acceptsTls = false }: JavaPeerOptions,
  roles: readonly string[],
): Promise<JavaProcess> {
  const toolchain = await javaToolchain()
  const host = new JavaProcess(toolchain, {
    mainClass: 'agena.interop.PeerHost',
    arguments: roles,
    properties: { 'tls.server.mode': acceptsTls ? 'permissive' : 'disabled' },
    scratch,
    heapMib: HEAP_MIB,
  })
  try {
    await host.waitForLine((line) => line === 'ready', READY_TIMEOUT_MS)
  } catch (error) {
    await host.kill()
    throw error
  }
  return host
}

async function writeProperties(
  folder: string,
  name: string,
  settings: Readonly<Record<string, string>>,
): Promise<string> {
  const path = join(folder, name)
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
  await writeFile(path, lines.join(''))
  return path
}

let toolchainPromise: Promise<JavaToolchain> | undefined

/** Finds Java and the class path, once in each process. */
export function javaToolchain(): Promise<JavaToolchain> {
  toolchainPromise ??= resolveJavaToolchain()
  return toolchainPromise
}
