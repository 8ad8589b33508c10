import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { lastLines, PeerProcess } from '../peer-process.ts'
import type { JavaToolchain } from './java-toolchain.ts'

/** Time from SIGTERM until a program is killed. */
const STOP_GRACE_MS = 60_000
const DEFAULT_TIMEOUT_MS = 120_000
const DEFAULT_HEAP_MIB = 512
/**
 * Without a name server's address, RocketMQ's programs ask a host in the internet for one. Here
 * they ask a port on which nobody listens.
 */
const NO_ADDRESS_SERVER = '127.0.0.1:1'

/** Packages of the JDK that RocketMQ uses by reflection. JDK 17 opens them only on request. */
const OPENED_PACKAGES = [
  'jdk.internal.ref',
  'java.nio',
  'sun.nio.ch',
  'java.lang',
  'jdk.internal.misc',
]

export interface JavaProgram {
  readonly mainClass: string
  readonly arguments?: readonly string[]
  /** System properties, as `-Dname=value`. */
  readonly properties?: Readonly<Record<string, string>>
  /** Home folder and `ROCKETMQ_HOME` of the program, with its log. */
  readonly scratch: string
  /** @default 512 */
  readonly heapMib?: number
  /** Options for heap, collector and compiler. @default for a program that runs for seconds */
  readonly machineOptions?: readonly string[]
  /** A program that starts the JVM, with its arguments. @default none */
  readonly under?: readonly string[]
  /** Opens standard input for {@link JavaProcess.writeLine}. @default false */
  readonly hasInput?: boolean
  /** Time until {@link runJava} kills the program, in milliseconds. @default 120000 */
  readonly timeoutMs?: number
}

export interface JavaResult {
  readonly exitCode: number | null
  readonly stdout: string
  /** The end of its logs. */
  readonly logTail: string
}

/** Running Java program. */
export class JavaProcess extends PeerProcess {
  /** RocketMQ's own log, as configured in rmq.logback.xml. */
  readonly #rocketmqLogPath: string
  readonly #lines: string[] = []
  readonly #listeners = new Set<() => void>()
  #isExited = false

  constructor(toolchain: JavaToolchain, program: JavaProgram) {
    const { scratch, mainClass, under = [], hasInput = false } = program
    mkdirSync(scratch, { recursive: true })
    const [command, ...words] = [...under, 'java', ...commandLine(toolchain, program)]
    const logName = `${mainClass.split('.').at(-1)}.log`
    const env = { ROCKETMQ_HOME: scratch }
    super({ command: command!, arguments: words, scratch, logName, env, hasInput })
    this.#rocketmqLogPath = join(scratch, 'rocketmq.log')
    this.child.once('close', () => {
      this.#isExited = true
      this.#notify()
    })
    this.onLine((line) => {
      this.#lines.push(line)
      this.#notify()
    })
  }

  get pid(): number {
    if (this.child.pid === undefined) throw new Error('the Java program did not start')
    return this.child.pid
  }

  /** Lines of standard output so far. */
  get lines(): readonly string[] {
    return this.#lines
  }

  /** Waits for a line that matches. Rejects when the program ends or `timeoutMs` passes. */
  async waitForLine(matches: (line: string) => boolean, timeoutMs: number): Promise<string> {
    await this.waitUntil((lines) => lines.some(matches), timeoutMs)
    return this.#lines.find(matches) ?? ''
  }

  async waitUntil(isDone: (lines: readonly string[]) => boolean, timeoutMs: number): Promise<void> {
    const signal = AbortSignal.timeout(timeoutMs)
    while (!isDone(this.#lines)) {
      if (this.#isExited) throw new Error(`ended early: ${await this.logTail()}`)
      if (signal.aborted) throw new Error(`not ready in ${timeoutMs} ms: ${await this.logTail()}`)
      await this.#nextChange(signal)
    }
  }

  /** Sends SIGTERM, and SIGKILL when the program does not end. */
  async stop(): Promise<void> {
    if (this.#isExited) return
    this.child.kill('SIGTERM')
    const timer = setTimeout(() => this.child.kill('SIGKILL'), STOP_GRACE_MS)
    await this.exited
    clearTimeout(timer)
  }

  /** The last lines of the output and the logs, for error messages. */
  override async logTail(): Promise<string> {
    const logs = await Promise.all([this.logPath, this.#rocketmqLogPath].map(lastLines))
    return [...this.#lines.slice(-10), ...logs.flat()].join('\n')
  }

  #nextChange(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const settle = (): void => {
        this.#listeners.delete(settle)
        signal.removeEventListener('abort', settle)
        resolve()
      }
      this.#listeners.add(settle)
      signal.addEventListener('abort', settle)
    })
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener()
  }
}

/** Runs a Java program to its end. */
export async function runJava(toolchain: JavaToolchain, program: JavaProgram): Promise<JavaResult> {
  const child = new JavaProcess(toolchain, program)
  const timer = setTimeout(() => void child.kill(), program.timeoutMs ?? DEFAULT_TIMEOUT_MS)
  const exitCode = await child.exited
  clearTimeout(timer)
  return { exitCode, stdout: child.lines.join('\n'), logTail: await child.logTail() }
}

/** As {@link runJava}. Rejects with the end of the log unless the exit code is 0. */
export async function runJavaOrFail(
  toolchain: JavaToolchain,
  program: JavaProgram,
): Promise<JavaResult> {
  const result = await runJava(toolchain, program)
  if (result.exitCode === 0) return result
  throw new Error(`${program.mainClass} ended with ${result.exitCode}: ${result.logTail}`)
}

/** Options for a cheap start, since these programs run for seconds on few cores. */
function shortLived(
  { classArchive }: JavaToolchain,
  { heapMib = DEFAULT_HEAP_MIB }: JavaProgram,
): readonly string[] {
  // The JVM ignores an archive of another JDK, but would say so on standard output.
  const archive = [`-XX:SharedArchiveFile=${classArchive}`, '-Xlog:cds*=off']
  return [
    `-Xmx${heapMib}m`,
    '-XX:+UseSerialGC',
    '-XX:TieredStopAtLevel=1',
    '-XX:-UsePerfData',
    '-XX:+UnlockDiagnosticVMOptions',
    '-XX:-BytecodeVerificationRemote',
    ...(classArchive === undefined ? [] : archive),
  ]
}

/** The arguments of `java`. */
export function commandLine(toolchain: JavaToolchain, program: JavaProgram): string[] {
  const properties = {
    'user.home': program.scratch,
    'rocketmq.namesrv.domain': NO_ADDRESS_SERVER,
    ...program.properties,
  }
  return [
    '-Dfile.encoding=UTF-8',
    ...(program.machineOptions ?? shortLived(toolchain, program)),
    '--add-exports=java.base/jdk.internal.ref=ALL-UNNAMED',
    ...OPENED_PACKAGES.map((name) => `--add-opens=java.base/${name}=ALL-UNNAMED`),
    ...Object.entries(properties).map(([name, value]) => `-D${name}=${value}`),
    '-cp',
    toolchain.classPath,
    program.mainClass,
    ...(program.arguments ?? []),
  ]
}
