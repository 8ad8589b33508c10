/** A broker of Agena without a name server, and the figures that Linux has about it. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { join } from 'node:path'
import { MIB } from '../../engine/base/units.ts'
import { sumOf } from '../../net/cli/bench/statistics.ts'
import { BrokerProcess } from '../../net/cli/load/broker-process.ts'
import { AgenaProgram } from '../agena-program.ts'
import { setWords } from '../versus/sides/agena.ts'
import { brokerSettings } from '../versus/sides/side.ts'
import type { Channel } from './calls.ts'
import { createChannel, RemotingCalls } from './remoting-calls.ts'
import { Traffic } from './traffic.ts'

const HOLD_PROBE = `--import=${new URL('./hold-probe.js', import.meta.url).href}`
const BLOCK_BYTES = 512

export interface LiteBrokerOptions {
  /** @default `enableLmq` */
  readonly settings?: object
  /** The `agena` command of another build. */
  readonly mainPath?: string
  /** The broker starts with a copy of this store. */
  readonly store?: string
}

export class LiteBroker implements AsyncDisposable {
  readonly #folder: string
  readonly #settings: object
  readonly #mainPath: string | undefined
  #program!: AgenaProgram

  private constructor(folder: string, settings: object, mainPath: string | undefined) {
    this.#folder = folder
    this.#settings = settings
    this.#mainPath = mainPath
  }

  static async start(scratch: string, options: LiteBrokerOptions = {}): Promise<LiteBroker> {
    const { mainPath, settings = { enableLmq: true }, store } = options
    const broker = new LiteBroker(mkdtempSync(join(scratch, 'agena-')), settings, mainPath)
    if (store !== undefined) copyStore(store, broker.#dataDirectory)
    await broker.restart()
    return broker
  }

  get address(): string {
    return this.#program.fact('broker')
  }

  get pid(): number {
    return this.#program.pid
  }

  /** Starts a process with the store, on a new port. */
  async restart(): Promise<void> {
    const scratch = this.#folder
    const dataDirectory = this.#dataDirectory
    const all = { ...brokerSettings({ scratch, dataDirectory, flush: 'async' }), ...this.#settings }
    const words = ['broker', '--data', dataDirectory, '--broker-port', '0', ...setWords(all)]
    this.#program = await AgenaProgram.start(words, scratch, [HOLD_PROBE], 'ipc', this.#mainPath)
  }

  kill(): Promise<void> {
    return this.#program.kill()
  }

  /** Stops the broker, and copies its store to a new folder. */
  async saveAs(store: string): Promise<void> {
    await this.#program.stop()
    copyStore(this.#dataDirectory, `${store}.new`)
    renameSync(`${store}.new`, store)
  }

  /** The longest hold of the event loop during some work, in milliseconds. */
  async longestHoldMs(work: () => Promise<unknown>): Promise<number> {
    const { child } = this.#program
    child.send(true)
    await once(child, 'message')
    await work()
    child.send(false)
    return (await once(child, 'message'))[0] as number
  }

  memoryMib(): number {
    return new BrokerProcess(this.pid).rssAnonBytes() / MIB
  }

  /** The bytes that it has written to files so far. */
  writtenBytes(): number {
    return Number(/^write_bytes: (\d+)$/m.exec(readFileSync(`/proc/${this.pid}/io`, 'latin1'))![1])
  }

  /** The number and the allocated size of the files in a folder of the store. */
  files(part = ''): { readonly count: number; readonly sizeMib: number } {
    const root = join(this.#dataDirectory, part)
    const sizes = readdirSync(root, { recursive: true, encoding: 'utf8' }).flatMap((name) => {
      const stat = statSync(join(root, name), { throwIfNoEntry: false })
      return stat?.isFile() === true ? [stat.blocks * BLOCK_BYTES] : []
    })
    return { count: sizes.length, sizeMib: sumOf(sizes) / MIB }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
    rmSync(this.#folder, { recursive: true, maxRetries: 3 })
  }

  get #dataDirectory(): string {
    return join(this.#folder, 'store')
  }
}

/** The copy is on the disk before anything is measured. */
export function copyStore(source: string, target: string): void {
  mkdirSync(target, { recursive: true })
  execFileSync('cp', ['-aT', '--sparse=always', source, target])
  execFileSync('sync', ['-f', target])
}

/** Creates a channel, and its load over the remoting protocol. @param attributes of the topic */
export async function openTraffic(
  { address }: { readonly address: string },
  channel: Channel,
  attributes?: string,
): Promise<Traffic> {
  await createChannel(address, channel, attributes)
  return new Traffic(new RemotingCalls(address, channel), channel)
}
