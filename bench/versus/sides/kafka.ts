import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { JavaProcess, runJavaOrFail } from '../../../scripts/java/java-process.ts'
import { resolveJars } from '../../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { assertJavaTools, DAY_MS, writeProperties } from './java.ts'
import { groupOf, guardedPids } from './paused-processes.ts'
import { NotInstalledError, type Server, whenListening } from './server.ts'

const POM = join(packageRoot, 'bench/versus/kafka/pom.xml')
const CLUSTER_ID_BYTES = 16

/** The options of Kafka's kafka-server-start.sh. */
const SHIPPED_OPTIONS = `-Xms1g -Xmx1g -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20
  -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent
  -XX:MaxInlineLevel=15`.split(/\s+/)

/** The version of Kafka that Maven fetches. */
export function kafkaVersion(): string | undefined {
  return /kafka_[\d.]+<\/artifactId>\s*<version>([^<]+)/.exec(readFileSync(POM, 'utf8'))?.[1]
}

/** Starts one node that is broker and KRaft controller. @throws {NotInstalledError} */
export async function startKafka(scratch: string): Promise<Server> {
  await assertJavaTools()
  const classPath = await resolveJars(POM).catch((cause: unknown) => {
    throw new NotInstalledError('Maven cannot fetch Kafka', { cause })
  })
  await mkdir(scratch, { recursive: true })
  const dataDirectory = join(scratch, 'store')
  const port = await freePort()
  const config = join(scratch, 'server.properties')
  await writeProperties(config, settingsOf(dataDirectory, port, await freePort()))
  const clusterId = `--cluster-id=${randomBytes(CLUSTER_ID_BYTES).toString('base64url')}`
  const format = {
    mainClass: 'kafka.tools.StorageTool',
    arguments: ['format', clusterId, '-c', config],
  }
  await runJavaOrFail({ classPath }, { ...format, scratch })
  const program = { mainClass: 'kafka.Kafka', arguments: [config], machineOptions: SHIPPED_OPTIONS }
  const child = new JavaProcess({ classPath }, { ...program, scratch })
  guardedPids.add(child.pid)
  await whenListening(port, child.exited)
  const place = { broker: `127.0.0.1:${port}`, brokerPid: child.pid, dataDirectory }
  return { name: 'Kafka', ...place, ...groupOf([child]) }
}

/** All other settings have their defaults. */
function settingsOf(directory: string, port: number, controllerPort: number) {
  return {
    'process.roles': 'broker,controller',
    'node.id': '1',
    'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
    'controller.listener.names': 'CONTROLLER',
    listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
    'log.dirs': directory,
    // The node is paused while others are measured, and must stay the leader of its partitions.
    'broker.session.timeout.ms': String(DAY_MS),
  }
}
