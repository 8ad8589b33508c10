import process from 'node:process'
import { Readable, Writable } from 'node:stream'
import { vi } from 'vitest'
import { runCommandLine } from '../../net/cli/command-line.ts'
import { STOP_SIGNALS } from '../../net/cli/stop-signals.ts'
import type { AgenaSpawnOptions } from './agena-process.ts'
import type { ProgramEnd } from './running-program.ts'

let isCalling = false

/**
 * Runs a command in this process, with standard streams of its own. Unlike `runAgena`, it costs no
 * start of Node, and does not show that the process would end. It suits no server.
 */
export async function callAgena(
  words: readonly string[],
  { input = '', env = {} }: Pick<AgenaSpawnOptions, 'input' | 'env'> = {},
): Promise<ProgramEnd> {
  if (isCalling) throw new Error('another command has the standard streams')
  isCalling = true
  const [stdout, stderr] = [new Output(), new Output()]
  const stdin = Readable.from([Buffer.from(input)], { objectMode: false })
  const listeners = new Set(STOP_SIGNALS.flatMap((signal) => process.listeners(signal)))
  const spies = [
    vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as never),
    vi.spyOn(process, 'stdout', 'get').mockReturnValue(stdout as never),
    vi.spyOn(process, 'stderr', 'get').mockReturnValue(stderr as never),
    vi.spyOn(process, 'exit').mockImplementation((code) => (process.exitCode = code ?? 0) as never),
  ]
  for (const [name, value] of Object.entries({ NO_COLOR: '1', ...env })) vi.stubEnv(name, value)
  try {
    await runCommandLine([process.execPath, 'agena', ...words])
    return { exitCode: Number(process.exitCode ?? 0), stdout: stdout.text, stderr: stderr.text }
  } finally {
    process.exitCode = undefined
    vi.unstubAllEnvs()
    for (const spy of spies) spy.mockRestore()
    for (const signal of STOP_SIGNALS) {
      for (const one of process.listeners(signal)) if (!listeners.has(one)) process.off(signal, one)
    }
    isCalling = false
  }
}

class Output extends Writable {
  readonly #chunks: Buffer[] = []

  get text(): string {
    return Buffer.concat(this.#chunks).toString()
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#chunks.push(Buffer.from(chunk))
    done()
  }
}
