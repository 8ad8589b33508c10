import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setImmediate, sleep } from '../../../../engine/base/real-timers.ts'
import { GIB } from '../../../../engine/base/units.ts'
import { startChild } from '../child-process.ts'
import type { Cleanup } from '../cleanup.ts'

/** `agena standalone` on free ports. Disposing kills it and deletes its store. */
export interface TemporaryBroker extends AsyncDisposable {
  readonly namesrv: string
  readonly pids: readonly number[]
  /** Resolves with the reason if the broker has ended, or ends within a moment. */
  readonly failure: () => Promise<Error | undefined>
}

export interface TemporaryBrokerOptions {
  /** The directory in which to create the store. */
  readonly directory: string
  readonly shards: number | undefined
  /** As `key=value`. */
  readonly settings: readonly string[]
}

const ENDING_MS = 200
const FREE_PORTS = ['--namesrv-port=0', '--broker-port=0', '--console-port=0']
/** On a full disk, it would delete the messages that a run reads again. */
const KEEP_MESSAGES = 'cleanFileForciblyEnable=false'
/** The part `sync` measures the other mode on a broker of its own. */
const ASYNC_FLUSH = 'flushDiskType=ASYNC_FLUSH'
/** The run watches the free space itself, and ends before this limit. */
const USE_FREE_SPACE = `diskFreeBytesEnough=${GIB}`

/** @throws {LoadError} `LOAD_PROCESS_ENDED` with the broker's own error */
export async function startTemporaryBroker(
  { directory, shards, settings }: TemporaryBrokerOptions,
  cleanup: Cleanup,
): Promise<TemporaryBroker> {
  const data = mkdtempSync(join(directory, 'broker-'))
  const store = cleanup.add(() => rmSync(data, { recursive: true, force: true }))
  const words = [
    ...['standalone', `--data=${data}`, ...FREE_PORTS],
    ...(shards === undefined ? [] : [`--shards=${shards}`]),
    ...[ASYNC_FLUSH, KEEP_MESSAGES, USE_FREE_SPACE, ...settings].map(
      (setting) => `--set=${setting}`,
    ),
  ]
  const module = new URL('./broker-main.js', import.meta.url)
  const child = startChild('the temporary broker', module, words, cleanup)
  for await (const line of createInterface({ input: child.process.stdout! })) {
    if (!line.startsWith('agena ready ')) continue
    const fact = (name: string) => new RegExp(` ${name}=(\\S+)`).exec(line)?.[1]
    setImmediate(() => child.process.stdout?.resume())
    return {
      namesrv: fact('namesrv')!,
      pids: [child.process.pid!, ...(fact('shard-pids')?.split(',').map(Number) ?? [])],
      failure: () => Promise.race([child.ended, sleep(ENDING_MS, undefined)]),
      [Symbol.asyncDispose]: async () => {
        await child[Symbol.asyncDispose]()
        await store[Symbol.asyncDispose]()
      },
    }
  }
  throw await child.ended
}
