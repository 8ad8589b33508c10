/**
 * Records the captures in test/fixtures/sends. Needs Java 25, Maven and Go.
 *
 *   node dist/test/net/broker/send/recording/record.js [CAPTURE...]
 */
import { execFile } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { gzipSync } from 'node:zlib'
import { temporaryFolder } from '../../../../helpers/temporary-folder.ts'
import { CaptureBroker } from '../capture-broker.ts'
import {
  CAPTURE_FOLDER,
  CAPTURE_NAMES,
  CLIENTS,
  type ClientName,
  isSignedCapture,
  SENDER,
} from '../captures.ts'
import { sendWithAgena } from './agena-sender.ts'
import { RecordingProxy } from './recording-proxy.ts'
import { FUTURE_MS, planSends, type SendPlan, TOPICS } from './send-plan.ts'

const PROGRAMS = join(CAPTURE_FOLDER, 'programs')
const RUN_OPTIONS = { timeout: 600_000, maxBuffer: 64 * 1024 * 1024 }
const SETTINGS = ['transactionTimeOut=2000', 'transactionCheckInterval=2000']
const run = promisify(execFile)

/** One run of a client program, which writes its manifest to `manifestPath`. */
interface Job {
  readonly seed: number
  readonly plan: SendPlan
  readonly planPath: string
  readonly manifestPath: string
  /** Folder for temporary files and the client's logs. */
  readonly scratch: string
}

const SENDERS: Readonly<Record<ClientName, (job: Job) => Promise<unknown>>> = {
  'java-4.9-json': (job) => runJava(job, '4.9', 'JSON'),
  'java-4.9-binary': (job) => runJava(job, '4.9', 'ROCKETMQ'),
  'java-5.5-json': (job) => runJava(job, '5.5', 'JSON'),
  'java-5.5-binary': (job) => runJava(job, '5.5', 'ROCKETMQ'),
  'spring-boot': runSpring,
  go: ({ planPath, manifestPath }) =>
    run('go', ['run', '.', planPath, manifestPath], { ...RUN_OPTIONS, cwd: join(PROGRAMS, 'go') }),
  agena: async ({ plan, manifestPath }) =>
    writeFile(manifestPath, JSON.stringify(await sendWithAgena(plan))),
}

async function record(name: string): Promise<void> {
  const client = CLIENTS.find((one) => name.startsWith(one))
  const seed = CAPTURE_NAMES.indexOf(name) + 1
  if (client === undefined || seed === 0) throw new Error(`captures: ${CAPTURE_NAMES.join(', ')}`)
  const isSigned = isSignedCapture(name)
  using folder = temporaryFolder('capture')
  await using broker = await CaptureBroker.start({ topics: TOPICS, isSigned, settings: SETTINGS })
  await using proxy = await RecordingProxy.start(broker.server)
  const nameServer = proxy.nameServerAddress
  const plan = { nameServer, credentials: isSigned ? SENDER : undefined, sends: planSends(seed) }
  const planPath = join(folder.path, 'plan.json')
  const manifestPath = join(folder.path, 'manifest.json')
  await writeFile(planPath, JSON.stringify(plan))
  await SENDERS[client]({ seed, plan, planPath, manifestPath, scratch: folder.path })
  if (proxy.failures.length > 0) throw new Error(`${name}: ${proxy.failures.join('\n')}`)
  await save(`${name}.frames.gz`, proxy.frames)
  await save(`${name}.manifest.json.gz`, await readFile(manifestPath))
}

async function save(fileName: string, bytes: Buffer): Promise<void> {
  const packed = gzipSync(bytes, { level: 9 })
  await writeFile(join(CAPTURE_FOLDER, fileName), packed)
  console.log(`${fileName}: ${bytes.length} bytes, ${packed.length} compressed`)
}

async function runJava(job: Job, profile: string, encoding: string): Promise<void> {
  const { manifestPath, planPath, scratch } = job
  const jarList = join(scratch, 'jars.txt')
  const maven = ['-q', '-B', '-f', join(PROGRAMS, 'java/pom.xml'), '-P', profile]
  const goal = ['dependency:build-classpath', `-Dmdep.outputFile=${jarList}`]
  await run('mvn', [...maven, ...goal], RUN_OPTIONS)
  const options = [...javaOptions(scratch), `-Drocketmq.serialize.type=${encoding}`]
  const program = ['-cp', await readFile(jarList, 'utf8'), join(PROGRAMS, 'java/PlanSender.java')]
  await run('java', [...options, ...program, planPath, manifestPath], RUN_OPTIONS)
}

async function runSpring({ manifestPath, plan, scratch, seed }: Job): Promise<void> {
  const { credentials, nameServer } = plan
  const settings = [
    `--rocketmq.name-server=${nameServer}`,
    `--orders.seed=${seed}`,
    `--orders.deliver-at-ms=${FUTURE_MS}`,
    `--orders.manifest=${manifestPath}`,
  ]
  if (credentials !== undefined) {
    settings.push(`--rocketmq.producer.access-key=${credentials.accessKey}`)
    settings.push(`--rocketmq.producer.secret-key=${credentials.secretKey}`)
  }
  const words = [
    ...['-q', '-B', '-f', join(PROGRAMS, 'spring/pom.xml'), 'spring-boot:run'],
    `-Dspring-boot.run.arguments=${settings.join(' ')}`,
    `-Dspring-boot.run.jvmArguments=${javaOptions(scratch).join(' ')}`,
  ]
  await run('mvn', words, { ...RUN_OPTIONS, env: { ...process.env, LC_ALL: 'C.UTF-8' } })
}

/** The clients write their logs below the home folder. */
function javaOptions(scratch: string): readonly string[] {
  return ['-Dfile.encoding=UTF-8', `-Duser.home=${scratch}`]
}

const names = process.argv.slice(2)
for (const name of names.length === 0 ? CAPTURE_NAMES : names) await record(name)
