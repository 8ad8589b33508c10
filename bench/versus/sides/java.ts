import { mkdir, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { freeBrokerPort, freePort } from '../../../scripts/java/free-ports.ts'
import { JavaProcess, type JavaProgram, runJavaOrFail } from '../../../scripts/java/java-process.ts'
import {
  compileJava,
  type JavaToolchain,
  missingJavaTools,
  resolveJars,
  resolveJavaToolchain,
} from '../../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import type { Sample } from '../metrics.ts'
import { groupOf, guardedPids } from './paused-processes.ts'
import { NotInstalledError } from './server.ts'
import { brokerSettings, clusterName, type Side, type SideOptions } from './side.ts'

const READY_MS_MAX = 120_000
export const DAY_MS = 86_400_000
const READY_LINE = /boot success|startup successfully/
const NAME_SERVER_HEAP = '512m'
const BROKER_CLASS = 'org.apache.rocketmq.broker.BrokerStartup'
const PROXY_POM = join(packageRoot, 'test/interop/grpc/proxy/pom.xml')
const LOG_SETTINGS = join(packageRoot, 'test/interop/java/resources')

/** The options of RocketMQ's runbroker.sh with G1, without those that take 8 GiB at once. */
const SHIPPED_OPTIONS = `-server -XX:+UseG1GC -XX:G1HeapRegionSize=16m -XX:G1ReservePercent=25
  -XX:InitiatingHeapOccupancyPercent=30 -XX:SoftRefLRUPolicyMSPerMB=0
  -XX:-OmitStackTraceInFastThrow -XX:MaxDirectMemorySize=15g -XX:-UseLargePages`.split(/\s+/)

/** The options of the virtual machine. @param size the largest heap, as `512m` */
export function machineOptions(size: string): readonly string[] {
  return [`-Xmx${size}`, ...SHIPPED_OPTIONS]
}

/** Apache RocketMQ's jars and our Java programs. It rejects with {@link NotInstalledError}. */
let toolchainPromise: Promise<JavaToolchain> | undefined
const javaToolchain = () => (toolchainPromise ??= findToolchain())

/** Runs one of our Java programs, whose last JSON object is its sample. */
export async function runJavaLoad(
  mainClass: string,
  words: readonly (string | number)[],
  scratch: string,
  options: readonly string[],
): Promise<Sample> {
  const program = { mainClass, arguments: words.map(String), scratch, machineOptions: options }
  const { stdout } = await runJavaOrFail(await javaToolchain(), program)
  return JSON.parse(stdout.split('\n').findLast((line) => line.startsWith('{')) ?? '') as Sample
}

/** @throws {NotInstalledError} without Java or Maven */
export async function assertJavaTools(): Promise<void> {
  const missing = await missingJavaTools()
  if (missing.length > 0) throw new NotInstalledError(`no ${missing.join(', ')} on this machine`)
}

async function findToolchain(): Promise<JavaToolchain> {
  await assertJavaTools()
  const { classPath } = await resolveJavaToolchain()
  const loads = await compileJava(join(packageRoot, 'bench/versus/java'), await resolveJars())
  return { classPath: [loads, classPath].join(delimiter) }
}

/** Starts a name server and a broker of Apache RocketMQ, each in a process of its own. */
export async function startJava(
  options: SideOptions,
  heap: string,
  ownSettings: object = {},
): Promise<Side> {
  await mkdir(options.scratch, { recursive: true })
  const port = await freePort()
  const nameServer = `127.0.0.1:${port}`
  const nameServerProcess = await startNameServer(options.scratch, port)
  const brokerPort = await freeBrokerPort()
  const grpcPort = options.hasGrpc === true ? await freePort() : undefined
  const writeConfig = (name: string, root: string, own: object): Promise<string> =>
    writeProperties(join(options.scratch, `${name}.conf`), {
      ...brokerSettings(options),
      ...ownSettings,
      ...options.protection?.javaSettings,
      namesrvAddr: nameServer,
      storePathRootDir: root,
      storePathCommitLog: join(root, 'commitlog'),
      ...own,
    })
  const config = await writeConfig('broker', options.dataDirectory, { listenPort: brokerPort })
  const place = {
    scratch: join(options.scratch, 'broker'),
    machineOptions: machineOptions(heap),
    properties: options.protection?.javaProperties ?? {},
  }
  const startMs = performance.now()
  const broker = await (grpcPort === undefined
    ? startProgram({ ...place, mainClass: BROKER_CLASS, arguments: ['-c', config] })
    : startProxy(place, {
        brokerConfigPath: config,
        namesrvAddr: nameServer,
        grpcServerPort: grpcPort,
      }))
  const readyMs = performance.now() - startMs
  const processes = [broker, nameServerProcess]
  if (options.copies !== undefined) {
    const scratch = join(options.scratch, 'slave')
    const role = { brokerRole: 'SLAVE', brokerId: 1, listenPort: await freeBrokerPort() }
    const words = ['-c', await writeConfig('slave', join(scratch, 'store'), role)]
    processes.push(
      await startProgram({ ...place, scratch, mainClass: BROKER_CLASS, arguments: words }),
    )
  }
  return {
    name: 'RocketMQ',
    nameServer,
    nameServerPid: nameServerProcess.pid,
    broker: `127.0.0.1:${brokerPort}`,
    brokerPid: broker.pid,
    grpcEndpoint: grpcPort === undefined ? undefined : `127.0.0.1:${grpcPort}`,
    dataDirectory: options.dataDirectory,
    readyMs,
    ...groupOf(processes),
  }
}

/** In local mode the proxy calls its broker without a network, which is its fastest setup. */
async function startProxy(
  place: Pick<JavaProgram, 'scratch' | 'machineOptions'>,
  addresses: { brokerConfigPath: string; namesrvAddr: string; grpcServerPort: number },
): Promise<JavaProcess> {
  const path = join(place.scratch, 'proxy.json')
  const settings = {
    ...addresses,
    proxyMode: 'local',
    rocketMQClusterName: clusterName,
    localServeAddr: '127.0.0.1',
    remotingListenPort: await freePort(),
    // By default, it dumps all threads once a minute.
    enablePrintJstack: false,
  }
  await mkdir(place.scratch, { recursive: true })
  await writeFile(path, JSON.stringify(settings))
  const classPath = [LOG_SETTINGS, await resolveJars(PROXY_POM)].join(delimiter)
  const mainClass = 'org.apache.rocketmq.proxy.ProxyStartup'
  return startProgram({ ...place, mainClass, arguments: ['-pc', path] }, { classPath })
}

async function startNameServer(scratch: string, port: number): Promise<JavaProcess> {
  const path = await writeProperties(join(scratch, 'namesrv.conf'), {
    listenPort: port,
    bindAddress: '127.0.0.1',
    // After a pause, it must not take its broker for dead.
    scanNotActiveBrokerInterval: DAY_MS,
    kvConfigPath: join(scratch, 'kv-config.json'),
    configStorePath: join(scratch, 'namesrv.properties'),
  })
  return startProgram({
    mainClass: 'org.apache.rocketmq.namesrv.NamesrvStartup',
    arguments: ['-c', path],
    scratch: join(scratch, 'namesrv'),
    machineOptions: [`-Xms${NAME_SERVER_HEAP}`, `-Xmx${NAME_SERVER_HEAP}`, '-XX:+UseG1GC'],
  })
}

async function startProgram(program: JavaProgram, toolchain?: JavaToolchain): Promise<JavaProcess> {
  const child = new JavaProcess(toolchain ?? (await javaToolchain()), program)
  guardedPids.add(child.pid)
  try {
    await child.waitForLine((line) => READY_LINE.test(line), READY_MS_MAX)
  } catch (error) {
    await groupOf([child]).kill()
    throw error
  }
  return child
}

/** @returns the path */
export async function writeProperties(path: string, settings: object): Promise<string> {
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
  await writeFile(path, lines.join(''))
  return path
}
