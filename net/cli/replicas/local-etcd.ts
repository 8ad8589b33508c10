import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { AgenaError, describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { Lifecycle } from '../../../engine/base/lifecycle.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance, sleep } from '../../../engine/base/real-timers.ts'

/** Codes of {@link EtcdError}. */
export type EtcdErrorCode =
  /** There is no program `etcd` on this machine. Install it, and add it to `PATH`. */
  | 'ETCD_MISSING'
  /** The local etcd ended, or did not respond in time. Check its data folder and the free space. */
  | 'ETCD_FAILED'

/** The etcd of a cluster for development cannot start. */
export class EtcdError extends AgenaError<EtcdErrorCode> {
  override readonly name = 'EtcdError'
}

const HOW_TO_INSTALL =
  '--cluster needs the program etcd for elections: install it with ' +
  '"apt-get install etcd-server" or "micromamba install -c conda-forge etcd"'
const START_MS_MAX = 15_000
const POLL_MS = 20

/**
 * The arguments of an etcd that is a cluster of its own. With its default times, one of several
 * would need more than a second to notice that its leader is gone.
 */
export function etcdArguments(directory: string, url: string, peerUrl: string): readonly string[] {
  return [
    ...['--data-dir', directory],
    ...['--listen-client-urls', url, '--advertise-client-urls', url],
    ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
    ...['--initial-cluster', `default=${peerUrl}`],
    ...['--heartbeat-interval', '60', '--election-timeout', '300'],
  ]
}

/** One etcd on loopback, for development: as long as it is away, no master is replaced. */
export class LocalEtcd extends Lifecycle {
  /** URL for clients. */
  readonly url: string
  readonly #child: ChildProcess
  #end: string | undefined

  /** @throws {EtcdError} `ETCD_MISSING`, `ETCD_FAILED` */
  static async start(directory: string, logger: Logger): Promise<LocalEtcd> {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const [port, peerPort] = await freePorts()
    const url = `http://127.0.0.1:${port}`
    const peerUrl = `http://127.0.0.1:${peerPort}`
    const words = [...etcdArguments(directory, url, peerUrl), '--log-level', 'error']
    // In a session of its own, so that Ctrl+C stops the brokers first.
    const child = spawn('etcd', words, { stdio: 'ignore', detached: true })
    const etcd = new LocalEtcd(url, child, logger)
    await etcd.#answers()
    etcd.markOpen()
    return etcd
  }

  private constructor(url: string, child: ChildProcess, logger: Logger) {
    super()
    this.url = url
    this.#child = child
    child.on('error', (error) => {
      this.#end = systemErrorCode(error) === 'ENOENT' ? HOW_TO_INSTALL : describeError(error)
    })
    child.on('exit', (code, signal) => {
      this.#end = `etcd ended: ${signal ?? `exit code ${code}`}`
      if (this.status === 'open') logger.error(`${this.#end}: there is no failover from now on`)
    })
  }

  /** Ends the process at once. */
  kill(): void {
    this.#child.kill('SIGKILL')
  }

  protected override async drain(): Promise<void> {
    if (this.#end !== undefined) return
    const ended = once(this.#child, 'exit')
    this.#child.kill('SIGTERM')
    await ended
  }

  async #answers(): Promise<void> {
    const endMs = performance.now() + START_MS_MAX
    while (performance.now() < endMs) {
      if (this.#end === HOW_TO_INSTALL) throw new EtcdError('ETCD_MISSING', HOW_TO_INSTALL)
      if (this.#end !== undefined) throw new EtcdError('ETCD_FAILED', this.#end)
      // Until it listens, every request fails.
      const answer = await fetch(`${this.url}/health`).catch(() => undefined)
      if (answer?.ok === true) return
      await sleep(POLL_MS)
    }
    this.kill()
    throw new EtcdError('ETCD_FAILED', `etcd did not respond within ${START_MS_MAX} ms`)
  }
}

async function freePorts(): Promise<readonly [number, number]> {
  const servers = [createServer(), createServer()]
  const ports: number[] = []
  for (const server of servers) {
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    ports.push((server.address() as AddressInfo).port)
  }
  for (const server of servers) server.close()
  return [ports[0] ?? 0, ports[1] ?? 0]
}
