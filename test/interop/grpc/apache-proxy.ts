/** Apache's proxy in cluster mode. */
import { mkdir, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { JavaProcess } from '../../../scripts/java/java-process.ts'
import { resolveJars } from '../../../scripts/java/java-toolchain.ts'
import { clusterName } from '../cluster.ts'
import { GRPC_SOURCES } from './client-programs.ts'

const READY_TIMEOUT_MS = 120_000
/** The proxy ends if its first request takes 3 s, as it can in a new JVM on a busy machine. */
const START_ATTEMPTS = 3

export interface ProxyOptions {
  readonly scratch: string
  readonly nameServer: string
  readonly port: number
  /** Acknowledges with BATCH_ACK_MESSAGE. */
  readonly hasBatchAck: boolean
}

export async function startApacheProxy(options: ProxyOptions): Promise<JavaProcess> {
  const { scratch } = options
  const configuration = {
    rocketMQClusterName: clusterName,
    namesrvAddr: options.nameServer,
    grpcServerPort: options.port,
    remotingListenPort: await freePort(),
    localServeAddr: '127.0.0.1',
    // Without it, clients behind a mapped port are sent to the proxy's own port.
    useEndpointPortFromRequest: true,
    enableBatchAck: options.hasBatchAck,
    // A push consumer's close waits for its receives.
    grpcClientConsumerMaxLongPollingTimeoutMillis: 5000,
    transactionHeartbeatPeriodSecond: 1,
    enablePrintJstack: false,
  }
  await mkdir(scratch)
  const path = join(scratch, 'proxy.json')
  await writeFile(path, JSON.stringify(configuration))
  const jars = await resolveJars(join(GRPC_SOURCES, 'proxy/pom.xml'))
  const logSettings = join(GRPC_SOURCES, '../java/resources')
  const mainClass = 'org.apache.rocketmq.proxy.ProxyStartup'
  const toolchain = { classPath: [logSettings, jars].join(delimiter) }
  for (let attempt = 1; ; attempt++) {
    const proxy = new JavaProcess(toolchain, { mainClass, arguments: ['-pc', path], scratch })
    try {
      await proxy.waitForLine((line) => line.endsWith('successfully'), READY_TIMEOUT_MS)
      return proxy
    } catch (error) {
      await proxy.kill()
      if (attempt === START_ATTEMPTS) throw error
    }
  }
}
