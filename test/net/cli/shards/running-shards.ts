import { join } from 'node:path'
import { AgenaProcess } from '../../../helpers/agena-process.ts'
import { callAgena } from '../../../helpers/called-agena.ts'

const SMALL = [
  'mappedFileSizeCommitLog=1048576',
  'maxIndexNum=1000',
  'maxHashSlotNum=250',
  'brokerName=corner',
]
const FREE = ['--namesrv-port', '0', '--broker-port', '0', '--console-port', '0']
export const ROOT = { AGENA_ACCESS_KEY: 'root', AGENA_SECRET_KEY: 'root-secret' }
export const ROOT_SETTING = 'initAuthenticationUser={"username":"root","password":"root-secret"}'
export const CLUSTER = ['-c', 'DefaultCluster']

/** `none` starts a single broker. */
type Count = number | 'auto' | 'none'

/** `agena standalone --shards` on the folder `data` of a test's folder. */
export class RunningShards implements AsyncDisposable {
  readonly server: AgenaProcess
  readonly namesrv: string
  /** The present address and process of each shard. */
  readonly brokers: string[]
  readonly #pids: number[]

  static async start(folder: string, count: Count, ...words: string[]): Promise<RunningShards> {
    const server = RunningShards.spawn(folder, count, ...words)
    return new RunningShards(server, await server.ready())
  }

  static spawn(folder: string, count: Count, ...words: string[]): AgenaProcess {
    const shards = count === 'none' ? [] : ['--shards', String(count)]
    const given = [...shards, '--data', join(folder, 'data'), ...FREE]
    const settings = SMALL.flatMap((setting) => ['--set', setting])
    return new AgenaProcess(['standalone', ...given, ...settings, ...words], { cwd: folder })
  }

  private constructor(server: AgenaProcess, facts: Readonly<Record<string, string>>) {
    this.server = server
    this.namesrv = facts['namesrv']!
    this.brokers = (facts['brokers'] ?? facts['broker']!).split(',')
    this.#pids = (facts['shard-pids'] ?? facts['pid']!).split(',').map(Number)
  }

  /** The options of a request to one shard. */
  at(index: number): string[] {
    return ['-b', this.brokers[index]!]
  }

  /** Runs `agena admin` as the Super user. @throws when it fails */
  async admin(command: string, ...words: string[]): Promise<string> {
    const given = ['admin', command, '-n', this.namesrv, ...words]
    const { exitCode, stdout, stderr } = await callAgena(given, { env: ROOT })
    if (exitCode !== 0) throw new Error(`${command}: ${stdout}${stderr}`)
    return stdout
  }

  signal(index: number, signal: NodeJS.Signals): void {
    process.kill(this.#pids[index]!, signal)
  }

  /** Kills a shard, and resolves when it is ready again, which is after `meanwhile` has ended. */
  async whileDown(index: number, meanwhile: () => Promise<unknown>): Promise<void> {
    this.signal(index, 'SIGKILL')
    await this.server.printed(new RegExp(this.#endOf(index)))
    await meanwhile()
    await this.#restarted(index)
  }

  #endOf(index: number): string {
    return `shard (\\S+) \\(pid ${this.#pids[index]}\\) ended`
  }

  async #restarted(index: number): Promise<void> {
    const again = `${this.#endOf(index)}[^]*?\\1 is ready again at (\\S+), pid (\\d+)`
    const [, , address, pid] = await this.server.printed(new RegExp(again))
    this.brokers[index] = address!
    this.#pids[index] = Number(pid)
  }

  /**
   * Keeps a shard down until `meanwhile` has ended, by freezing the command that would restart it.
   * That includes its name server, so clients need another one.
   */
  async whileKeptDown(index: number, meanwhile: () => Promise<unknown>): Promise<void> {
    const { child } = this.server
    child.kill('SIGSTOP')
    try {
      this.signal(index, 'SIGKILL')
      await meanwhile()
    } finally {
      child.kill('SIGCONT')
    }
    await this.#restarted(index)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.server.stop()
  }
}
