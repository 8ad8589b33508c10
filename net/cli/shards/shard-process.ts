import { type ChildProcess, fork } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { fileURLToPath } from 'node:url'
import { AgenaError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { RemoteCalls } from '../../../engine/base/remote-calls.ts'
import type { BrokerConfig } from '../../broker/options/broker-options.ts'
import type { Follower } from '../../broker/sharing/shard-link.ts'
import { SHARD_KEY_VARIABLE } from '../../protocol/grpc-port.ts'
import { failing, type HealthCheck } from '../../protocol/health.ts'
import { ReportedHealth } from '../health/reported-health.ts'
import { ShardError } from './errors.ts'
import type {
  BrokerCalls,
  FromShard,
  ShardAddress,
  ShardSettings,
  ToShard,
} from './shard-messages.ts'

const PROGRAM = fileURLToPath(new URL('../bundle/shard-main.js', import.meta.url))
/** With it, the shards of this command trust each other with the addresses of their clients. */
const SHARD_KEY = randomUUID()
const STDERR_FD = 2

/**
 * One process of a shard, from its start to its end. It notices by the closed channel when the
 * command is gone. It runs in its own session, so that the signals of a terminal reach only the
 * command, which stops the shards.
 */
export class ShardProcess {
  /** For messages about it. */
  readonly title: string
  /** Resolves when the broker accepts requests; rejects if it cannot start. */
  readonly ready: Promise<ShardAddress>
  /** Resolves with the reason when the process has ended. Never rejects. */
  readonly ended: Promise<string>
  /** Its calls reject with `SHARD_FAILED` once the process is gone. */
  readonly calls = new RemoteCalls<BrokerCalls & Follower>({
    send: (message) => this.#tell(message),
    otherCode: 'SHARD_FAILED',
  })
  /** Called at an interval with its present settings. */
  onSettings: (config: BrokerConfig) => void = () => undefined
  readonly #child: ChildProcess
  readonly #ready = Promise.withResolvers<ShardAddress>()
  readonly #ended = Promise.withResolvers<string>()
  readonly #health = new ReportedHealth()
  #readyMs: number | undefined
  /** The reason that the shard itself has given for its end. */
  #failure: string | undefined
  #stopFailure: AgenaError | undefined

  constructor(settings: ShardSettings) {
    const { config, name } = settings
    this.title = name ?? `shard ${config.brokerName}`
    this.ready = this.#ready.promise
    this.ended = this.#ended.promise
    // The name is an argument only to show it in lists of processes. The shard must not write to
    // standard output, which is for the ready line.
    this.#child = fork(PROGRAM, [name ?? config.brokerName], {
      stdio: ['ignore', STDERR_FD, STDERR_FD, 'ipc'],
      serialization: 'advanced',
      detached: true,
      env: { ...process.env, [SHARD_KEY_VARIABLE]: SHARD_KEY },
    })
    this.#child.on('message', (message) => this.#onMessage(message as FromShard))
    this.#child.on('exit', (code, signal) => this.#onEnd(signal ?? `exit code ${code}`))
    this.#child.on('error', (error) => {
      if (this.pid === undefined) this.#onEnd(error.message)
    })
    this.#tell({ kind: 'start', ...settings })
  }

  /** Undefined if the process could not be created. */
  get pid(): number | undefined {
    return this.#child.pid
  }

  /** Time since it was ready, in milliseconds; 0 if it never was. */
  get ranMs(): number {
    return this.#readyMs === undefined ? 0 : performance.now() - this.#readyMs
  }

  /** Whether it is ready and has not ended. */
  get isRunning(): boolean {
    return this.#readyMs !== undefined && this.#child.connected
  }

  /** The checks of its broker, each with its title. */
  healthChecks(): readonly HealthCheck[] {
    const down = failing('process', 'SHARD_DOWN', 'has exited, and is restarted')
    const checks = this.#child.connected ? this.#health.checks : [down]
    return checks.map((check) => ({ ...check, text: `${this.title} ${check.text}` }))
  }

  /**
   * Stops the broker in order, and waits for the end of the process.
   * @returns why the broker's stop has failed
   */
  async stop(): Promise<AgenaError | undefined> {
    this.#tell({ kind: 'stop' })
    await this.ended
    return this.#stopFailure
  }

  /** Ends the process at once. */
  kill(): void {
    this.#child.kill('SIGKILL')
  }

  #onMessage(message: FromShard): void {
    switch (message.kind) {
      case 'ready':
        this.#readyMs = performance.now()
        this.#ready.resolve(message)
        return
      case 'health':
        this.#health.report(message.checks)
        this.onSettings(message.config)
        return
      case 'failed': {
        const { text, code = 'SHARD_FAILED' } = message
        const error = new AgenaError(code, `${this.title}: ${text}`)
        if (this.#readyMs !== undefined) this.#stopFailure = error
        this.#failure = `could not ${this.#stopFailure ? 'stop' : 'start'}: ${text} (${code})`
        this.#ready.reject(error)
        return
      }
      default:
        this.calls.receive(message)
    }
  }

  #onEnd(how: string): void {
    this.#ended.resolve(this.#failure ?? `ended: ${how}`)
    this.calls.end(new ShardError('SHARD_FAILED', `${this.title} has ended: ${how}`))
    const message = `${this.title} ended before it was ready: ${how}`
    this.#ready.reject(new ShardError('SHARD_FAILED', message))
  }

  /** Without the channel, the process has ended or is about to, see {@link ended}. */
  #tell(message: ToShard): void {
    if (this.#child.connected) this.#child.send(message, () => undefined)
  }
}
