import { join } from 'node:path'
import { AgenaProcess } from '../helpers/agena-process.ts'
import type { ProgramEnd } from '../helpers/running-program.ts'
import { type Cluster, type PeerOptions, sharedBrokerSettings } from './cluster.ts'

const READY_TIMEOUT_MS = 120_000

/** Failure of an `agena` command, before it was ready or at its end. */
export class AgenaRefusal extends Error {
  override readonly name = 'AgenaRefusal'
  readonly exitCode: number | null
  /** Standard output and standard error. */
  readonly output: string

  constructor({ exitCode, stdout, stderr }: ProgramEnd) {
    const output = `${stdout}${stderr}`.trim()
    super(`agena ended with ${exitCode}: ${output}`)
    this.exitCode = exitCode
    this.output = output
  }
}

/** Starts a broker of Agena, with a name server in the same process unless one is given. */
export async function startAgena(options: PeerOptions): Promise<Cluster> {
  const dataDirectory = options.dataDirectory ?? join(options.scratch, 'store')
  const settings = { ...sharedBrokerSettings, ...options.settings }
  const sets = Object.entries(settings).flatMap(([key, value]) => ['--set', `${key}=${value}`])
  const { broker = 0, nameServer = 0 } = options.ports ?? {}
  const shards = options.shards === undefined ? [] : ['--shards', String(options.shards)]
  const common = ['--data', dataDirectory, '--broker-port', String(broker), ...shards, ...sets]
  const words =
    options.nameServer === undefined
      ? ['standalone', '--namesrv-port', String(nameServer), ...common]
      : ['broker', '-n', options.nameServer, ...common]
  const agena = new AgenaProcess(words, { cwd: options.scratch, waitMs: READY_TIMEOUT_MS })
  const facts = await agena.ready().catch(async () => {
    throw new AgenaRefusal(await agena.stop('SIGKILL'))
  })
  return {
    nameServer: options.nameServer ?? facts['namesrv']!,
    broker: facts['broker'] ?? facts['brokers']!.replace(/,.*$/, ''),
    dataDirectory,
    stop: async () => {
      const end = await agena.stop()
      if (end.exitCode !== 0) throw new AgenaRefusal(end)
    },
    kill: async () => {
      await agena.stop('SIGKILL')
    },
  }
}
