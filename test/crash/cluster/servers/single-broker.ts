import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { silentLogger } from '../../../../net/client/index.ts'
import { freeBrokerPort, freePort } from '../../../../scripts/java/free-ports.ts'
import type { Deployment, Term } from '../deployment.ts'
import type { Findings } from '../model/findings.ts'
import { Timeline } from '../model/timeline.ts'
import { Member } from './member.ts'
import { ServerProcess } from './server-process.ts'
import { ADMIN, BROKER_NAME, BROKER_SETTINGS, NAME_SERVER_WORDS } from './settings.ts'

const FLUSH_MODES = ['ASYNC_FLUSH', 'SYNC_FLUSH']
/** The delays of the first two retries, which have levels 3 and 4. */
export const RETRY_DELAYS_MS = [1_000, 2_000]

const SETTINGS = {
  ...BROKER_SETTINGS,
  enableControllerMode: false,
  minInSyncReplicas: 1,
  // Queue files and index files roll, too.
  mappedFileSizeConsumeQueue: 2_000,
  maxIndexNum: 1_000,
  // A message that waits longer is stored again in between.
  timerRollWindowSlot: 2,
  messageDelayLevel: `1s 3s 1s 2s${' 1s'.repeat(14)}`,
  flushConsumerOffsetInterval: 200,
  flushDelayOffsetInterval: 200,
}

/** One broker and a name server. Each start of the broker is a term, with the other flush mode. */
export class SingleBroker implements Deployment {
  readonly brokerName = BROKER_NAME
  readonly nameServerAddress: string
  readonly admin: AdminClient
  readonly timeline = new Timeline()
  readonly terms: Term[] = []
  readonly isMixed = false
  /** The same broker, once for each flush mode. */
  readonly #modes: readonly Member[]
  readonly #nameServer: ServerProcess
  readonly #findings: Findings
  #isReady = false

  static async create(folder: string, findings: Findings): Promise<SingleBroker> {
    // On a loopback address of its own, no other test takes the port while the broker is down.
    const host = `127.${randomInt(1, 255)}.${randomInt(1, 255)}.1`
    const port = await freePort()
    const namesrvAddr = `${host}:${port}`
    const ports = { port: await freeBrokerPort(), grpcPort: await freePort() }
    const place = { name: 'a', host, ...ports, folder, findings }
    const modes = FLUSH_MODES.map((flushDiskType) => {
      return new Member({ ...place, settings: { ...SETTINGS, namesrvAddr, flushDiskType } })
    })
    const words = [...NAME_SERVER_WORDS, '--host', host, '--port', `${port}`]
    const nameServer = new ServerProcess('namesrv', words, join(folder, 'namesrv.log'), findings)
    return new SingleBroker(modes, nameServer, namesrvAddr, findings)
  }

  private constructor(
    modes: readonly Member[],
    nameServer: ServerProcess,
    nameServerAddress: string,
    findings: Findings,
  ) {
    this.#modes = modes
    this.#nameServer = nameServer
    this.nameServerAddress = nameServerAddress
    this.#findings = findings
    const nameServers = [nameServerAddress]
    this.admin = new AdminClient({ nameServers, credentials: ADMIN, logger: silentLogger })
  }

  get members(): readonly Member[] {
    return [this.#broker]
  }

  async start(): Promise<void> {
    await this.#nameServer.start()
    await this.#startBroker()
  }

  /** @param meanwhile runs while the broker is down */
  restart(
    signal: 'SIGKILL' | 'SIGTERM',
    meanwhile?: (store: string) => Promise<void> | void,
  ): Promise<void> {
    return this.timeline.duringRestart(async () => {
      this.#isReady = false
      await this.#broker.stop(signal)
      await meanwhile?.(this.#broker.store)
      await this.#startBroker()
    })
  }

  term(): Promise<Term> {
    return this.#findings.insist('restart', async () => {
      return this.#isReady && this.#broker.isRunning ? this.terms.at(-1)! : 'the broker is down'
    })
  }

  async elect(): Promise<void> {
    await this.term()
  }

  async logEnd({ address }: Member): Promise<number> {
    return Number((await this.admin.brokers.runtime(address)).get('commitLogMaxOffset'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#modes, this.#nameServer].map((server) => server.stop('SIGKILL')))
    await this.admin.close()
  }

  get #broker(): Member {
    return this.terms.at(-1)?.master ?? this.#modes[0]!
  }

  async #startBroker(): Promise<void> {
    const mode = this.terms.length % FLUSH_MODES.length
    const term = { master: this.#modes[mode]!, epoch: this.terms.length + 1 }
    await term.master.start()
    this.#findings.trace(`term ${term.epoch} begins, with ${FLUSH_MODES[mode]}`)
    this.terms.push(term)
    this.#isReady = true
  }
}
