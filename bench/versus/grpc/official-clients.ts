/** The same load from one of Apache's clients. Messages have a random body, a tag and a key. */
import { randomBytes, randomInt } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CpuAccount } from '../../../net/cli/load/cpu-account.ts'
import type { TopicNames } from '../../../net/cli/load/topic-names.ts'
import { JavaProcess } from '../../../scripts/java/java-process.ts'
import { compileJava, resolveJars } from '../../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import type { LoadTimes } from '../loads/bench-command.ts'
import type { Lane } from '../loads/lanes.ts'
import type { Sample } from '../metrics.ts'
import type { GrpcWork } from '../row.ts'

/** The JVM starts anew, and compiles for about so long. */
const JAVA_WARM_UP_MS = 15_000
const TIMEOUT_MS = 30_000
const POLLING_MS = 5000
const INVISIBLE_MS = 3_600_000
const KEY_COUNT = 2 ** 30

export interface GrpcRequest extends LoadTimes {
  readonly work: GrpcWork
  /** `host:port` of the gRPC endpoint, and of the broker's remoting protocol. */
  readonly endpoint: string
  readonly broker: string
  readonly pid: number
}

export interface Names {
  readonly topics: TopicNames
  /** Empty for sends. */
  readonly group: string
}

interface NodeClient {
  startup(): Promise<void>
  send(message: object): Promise<unknown>
  receive(count: number, invisibleMs: number): Promise<readonly object[]>
  ack(message: object): Promise<void>
}

export async function openNodeClient(request: GrpcRequest, names: Names): Promise<Lane[]> {
  const { endpoint, work } = request
  const classes: Record<'Producer' | 'SimpleConsumer', new (options: object) => NodeClient> =
    createRequire(import.meta.url)('rocketmq-client-nodejs')
  const topics = [...names.topics]
  const client = new classes[work.call === 'send' ? 'Producer' : 'SimpleConsumer']({
    endpoints: endpoint,
    namespace: '',
    requestTimeout: TIMEOUT_MS,
    consumerGroup: names.group,
    subscriptions: new Map(topics.map((topic) => [topic, '*'])),
    awaitDuration: POLLING_MS,
  })
  await client.startup()
  const lane = async (): Promise<number> => {
    if (work.call === 'receive') {
      const messages = await client.receive(work.batch, INVISIBLE_MS)
      return (await Promise.all(messages.map((message) => client.ack(message)))).length
    }
    const topic = topics[randomInt(topics.length)]
    const keys = [`order-${randomInt(KEY_COUNT)}`]
    await client.send({ topic, tag: 'created', keys, body: randomBytes(work.bodyBytes) })
    return 1
  }
  return Array<Lane>(work.connections * work.inFlight).fill(lane)
}

export async function measureJavaClient(request: GrpcRequest, names: Names): Promise<Sample> {
  const { endpoint, work } = request
  const jars = await resolveJars(join(packageRoot, 'test/interop/grpc/java/pom.xml'))
  const classes = await compileJava(join(packageRoot, 'bench/versus/grpc/java'), jars)
  const scratch = await mkdtemp(join(tmpdir(), 'agena-grpc-load-'))
  const size = work.call === 'send' ? work.bodyBytes : work.batch
  const values = [endpoint, work.isEncrypted, work.connections * work.inFlight, size, names.group]
  const words = [...values.map(String), ...names.topics]
  const program = new JavaProcess(
    { classPath: [classes, jars].join(delimiter) },
    { mainClass: 'GrpcLoad', arguments: words, scratch, machineOptions: ['-Xmx1g'] },
  )
  let latest = { count: 0, atMs: 0 }
  program.onLine((line) => {
    const [word, count] = line.split(' ')
    if (word === 'count') latest = { count: Number(count), atMs: performance.now() }
  })
  try {
    await sleep(Math.max(request.warmupMs, JAVA_WARM_UP_MS))
    const cpu = new CpuAccount([request.pid])
    const first = latest
    cpu.start()
    await sleep(request.durationMs)
    cpu.stopGenerator()
    const count = latest.count - first.count
    if (count === 0) throw new Error(`Java's client makes no calls: ${await program.logTail()}`)
    const ratePerSecond = (count * 1000) / (latest.atMs - first.atMs)
    return { ratePerSecond, cpuUs: cpu.figures().brokerUs! / count }
  } finally {
    await program.kill()
    await rm(scratch, { recursive: true })
  }
}
