import { afterAll, beforeAll } from 'vitest'
import { RawMember } from '../helpers/raw-member.ts'
import type { Cluster, PeerOptions, Side } from './cluster.ts'
import { makeScratch, sides, startCluster } from './lane.ts'
import { isControlLive, Recording } from './recording.ts'

export interface ComparisonOptions {
  readonly settings?: Readonly<Record<Side, PeerOptions['settings']>>
  /** Runs with each broker before the tests. */
  readonly prepare?: (member: RawMember) => Promise<void>
  /** Files with requests, besides the test file. */
  readonly sources?: readonly string[]
}

/** Raw requests and what is comparable of their responses. */
type Steps = (member: RawMember, cluster: Cluster) => Promise<unknown>

/** Agena's broker, and Apache RocketMQ's or its recording, for the tests of one suite. */
export class ComparedBrokers {
  readonly #recording: Recording
  readonly #running = new Map<Side, Parameters<Steps>>()
  readonly #closers: (() => PromiseLike<void>)[] = []

  /** @param name of the test file, without its ending */
  constructor(name: string, options: ComparisonOptions) {
    this.#recording = new Recording(name, [`${name}.test.ts`, ...(options.sources ?? [])])
    beforeAll(async () => {
      for (const side of sides) {
        if (side === 'agena' || isControlLive) await this.#start(side, options)
      }
    })
    afterAll(async () => {
      for (const close of this.#closers.toReversed()) await close()
    })
  }

  /** @param name of the steps in the recording */
  async run(name: string, steps: Steps): Promise<Readonly<Record<Side, unknown>>> {
    const runOn = (side: Side) => steps(...this.#running.get(side)!)
    const java = await this.#recording.of(name, () => runOn('java'))
    return { agena: await runOn('agena'), java }
  }

  async #start(side: Side, { prepare, settings }: ComparisonOptions): Promise<void> {
    const scratch = await makeScratch(side)
    this.#closers.push(() => scratch[Symbol.asyncDispose]())
    const cluster = await startCluster(side, {
      scratch: scratch.path,
      settings: settings?.[side] ?? {},
    })
    this.#closers.push(() => cluster.kill())
    const member = new RawMember(cluster.broker, 'one')
    this.#closers.push(() => member[Symbol.asyncDispose]())
    this.#running.set(side, [member, cluster])
    await prepare?.(member)
  }
}
