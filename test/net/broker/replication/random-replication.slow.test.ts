/**
 * A SYNC_MASTER and its slave under random sends, cuts, kills and replaced disks. Every message
 * with code 0 has to be in the files of the slave when its answer comes, and in the end both logs
 * are equal, byte for byte. `AGENA_SEED` repeats a run.
 */

import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'
import { createRecordSource } from '../../../../engine/format/record-encoder.ts'
import { segmentName } from '../../../../engine/format/segment-name.ts'
import { endLogAt } from '../../../../engine/store/replaced-log.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ThreadedStore } from '../../../../workers/store/threaded-store.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { CuttingProxy } from '../../../helpers/cutting-proxy.ts'
import { FAILED_SEEDS } from '../../../helpers/failed-seeds.ts'
import { firstSeed } from '../../../helpers/rotation.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { segmentNames } from '../../../helpers/segment-names.ts'

const SEGMENT_BYTES = 128 * 1024
const STORE = { segmentBytes: SEGMENT_BYTES }
const STEP_COUNT = 16
const SEND_COUNT_MAX = 60
const MASTER = [
  'brokerRole=SYNC_MASTER',
  'slaveTimeout=500',
  `mappedFileSizeCommitLog=${SEGMENT_BYTES}`,
]

class RandomRun {
  readonly pair = new BrokerPair()
  readonly steps: string[] = []
  /** Messages with code 0 that the slave did not have by then. */
  readonly missing: number[] = []
  /** Messages with code 0. */
  safeCount = 0
  readonly #random: SeededRandom
  readonly #proxy: CuttingProxy
  #sends: Promise<void>[] = []
  /** Physical offsets of messages that the master has. */
  #offsets: number[] = []

  constructor(random: SeededRandom, proxy: CuttingProxy) {
    this.#random = random
    this.#proxy = proxy
  }

  async start(): Promise<void> {
    await this.pair.startMaster(MASTER)
    // A slave with a foreign log would wait for the first message of an empty master.
    await this.#send()
    await this.#startSlave()
  }

  async step(): Promise<void> {
    const name = this.#random.pick(Object.keys(this.#actions))
    this.steps.push(name)
    // Otherwise most messages are sent while the slave is away.
    if (this.#random.below(3) > 0) await this.pair.inSync()
    // Sends are in progress during most steps.
    for (let count = this.#random.below(SEND_COUNT_MAX); count > 0; count -= 1) {
      this.#sends.push(this.#send())
    }
    await this.#actions[name]!()
  }

  /** Waits for all answers. */
  async settle(): Promise<void> {
    await Promise.all(this.#sends.splice(0))
  }

  readonly #actions: Readonly<Record<string, () => Promise<void>>> = {
    send: () => this.settle(),
    'cut the connection': async () => this.#proxy.cutAfter(this.#random.below(50_000)),
    'restart the slave': async () => {
      await this.pair.slave.close()
      await this.#startSlave()
    },
    'kill the slave': async () => {
      await this.pair.kill('slave')
      await this.#startSlave()
    },
    'restart the master': async () => {
      await this.pair.master.close()
      await this.pair.startMaster(MASTER)
    },
    'kill the master': async () => {
      await this.pair.kill('master')
      await this.pair.startMaster(MASTER)
    },
    'take the tail from the master': async () => {
      await this.settle()
      await this.pair.master.close()
      const offset = this.#random.pick(this.#offsets)
      this.#offsets = this.#offsets.filter((known) => known < offset)
      const store = { files: nodeFileSystem(), directory: this.pair.path('master', '') }
      const closed = { ...store, options: {}, logger: silentLogger }
      if (offset > 0) endLogAt(closed, { offset, lastTimestampMs: Date.now() })
      await this.pair.startMaster(MASTER)
    },
    'empty the slave': async () => this.#replaceSlave(async () => undefined),
    'put a foreign log into the slave': async () => this.#replaceSlave(() => this.#writeForeign()),
  }

  async #startSlave(): Promise<void> {
    await this.pair.startSlave([`haMasterAddress=127.0.0.1:${this.#proxy.port}`])
  }

  async #replaceSlave(write: () => Promise<void>): Promise<void> {
    await this.settle()
    await this.pair.slave.close()
    rmSync(this.pair.path('slave', ''), { recursive: true })
    await write()
    await this.#startSlave()
  }

  async #writeForeign(): Promise<void> {
    await using store = await ThreadedStore.open(this.pair.path('slave', ''), STORE)
    const source = createRecordSource()
    source.topic = Buffer.from('T')
    source.topicEnd = 1
    source.bornHost = Buffer.alloc(8)
    source.storeHost = source.bornHost
    for (let count = 1 + this.#random.below(100); count > 0; count -= 1) {
      source.body = this.#random.bytes(this.#random.below(1_000))
      source.bodyEnd = source.body.length
      store.append(source, store.tail('T', 0))
    }
  }

  async #send(): Promise<void> {
    const body = this.#random.bytes(this.#random.below(4_000))
    const fields = sendFields('T', { e: this.#random.below(4) })
    const { masterAddress } = this.pair
    // A killed master does not answer.
    const answer = await this.pair
      .ask(masterAddress, RequestCode.SEND_MESSAGE_V2, fields, body)
      .catch(() => undefined)
    const id = answer?.extFields.get('msgId')
    if (answer === undefined || id === undefined) return
    const offset = Number.parseInt(id.slice(-16), 16)
    this.#offsets.push(offset)
    if (answer.code !== 0) return
    this.safeCount += 1
    const name = segmentName(offset - (offset % SEGMENT_BYTES))
    const place = offset % SEGMENT_BYTES
    const [own, copied] = (['master', 'slave'] as const).map((side) => {
      const segment = readFileSync(this.pair.path(side, join('commitlog', name)))
      return segment.subarray(place, place + segment.readInt32BE(place))
    }) as [Buffer, Buffer]
    if (copied.length <= body.length || !copied.equals(own)) this.missing.push(offset)
  }
}

const SEEDS = [firstSeed(), ...FAILED_SEEDS['random-replication']]

it.for(SEEDS)(
  'has acknowledged messages on the slave, and equal logs (seed %i)',
  { timeout: 120_000 },
  async (seed) => {
    const random = new SeededRandom(seed)
    let port = 0
    await using proxy = await CuttingProxy.start(() => port)
    const run = new RandomRun(random, proxy)
    await using pair = run.pair
    await run.start()
    port = Number(pair.masterAddress.split(':')[1]) + 1
    for (let step = 0; step < STEP_COUNT; step += 1) await run.step()
    await run.settle()
    const story = `seed ${random.seed}: ${run.steps.join(', ')}`
    expect(run.missing, story).toEqual([])
    await pair.caughtUp().catch((cause: unknown) => {
      throw new Error(`${story}\n${pair.log.join('\n')}`, { cause })
    })
    await pair.slave.close()
    await pair.master.close()
    const log = (side: 'master' | 'slave') => {
      const folder = pair.path(side, 'commitlog')
      const files = segmentNames(folder).map((name) => [
        name,
        readFileSync(join(folder, name), 'latin1'),
      ])
      // Either may have made its next segment already.
      return files.filter(([, text]) => /[^\0]/.test(text!))
    }
    expect(log('slave').flat().join() === log('master').flat().join(), story).toBe(true)
    expect(run.safeCount, story).toBeGreaterThan(0)
  },
)
