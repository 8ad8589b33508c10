/**
 * Kills a broker again and again while producers send, topics are created, changed and deleted, a
 * group consumes, and old segments are deleted. After each start, everything is read and compared
 * with the broker's responses.
 */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { verifyStore } from '../../workers/verify-store.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import { segmentNames } from '../helpers/segment-names.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { ChangingTopic } from './kills/changing-topic.ts'
import { GroupOffsets } from './kills/group-offsets.ts'
import type { KillLoad } from './kills/kill-load.ts'
import { KilledBroker } from './kills/killed-broker.ts'
import { KnownQueues } from './kills/known-queues.ts'
import { SegmentDeletions } from './kills/segment-deletions.ts'
import { VolatileTopic } from './kills/volatile-topic.ts'

const KILLS = isLong ? 250 : 16
/** A slow machine gets less done in a broker's life, so it gets more and longer lives. */
const KILLS_MAX = KILLS * 3
const TEST_TIMEOUT_MS = KILLS_MAX * 20_000
const LIFE_MS_MIN = 50
const LIFE_MS_MAX = 500
const TOPICS = ['Orders', 'Payments']
const QUEUE_COUNT = 3
const SEGMENT_BYTES = 1024 * 1024
/** One start in so many finds committed offsets past the end of the log. */
const STARTS_PER_RAISE = 6
const HOURS_OF_DAY = 24
/** Small files, so that segments, queue files and index files roll. */
const SETTINGS = [
  `mappedFileSizeCommitLog=${SEGMENT_BYTES}`,
  'mappedFileSizeConsumeQueue=2000',
  'maxHashSlotNum=1000',
  'maxIndexNum=3000',
  'flushConsumerOffsetInterval=100',
  // Full segments are deleted on request, but not by the hour.
  'fileReservedTime=0',
  `deleteWhen=${(new Date().getHours() + HOURS_OF_DAY / 2) % HOURS_OF_DAY}`,
  'deleteCommitLogFilesInterval=0',
]
/** Minimum for each event, as a multiple of `KILLS`. */
const LEAST_PER_KILL = {
  'messages acknowledged': 10,
  'batches acknowledged': 1,
  'sends without an answer': 1,
  'messages delivered': 5,
  'offsets committed': 1,
  'offsets reduced at a start': 0.1,
  'topics deleted': 0.2,
  'topics changed': 1,
  'segments begun': 0.5,
  'segments deleted': 0.2,
}

vi.setConfig({ testTimeout: TEST_TIMEOUT_MS })

test.each(['ASYNC_FLUSH', 'SYNC_FLUSH'])(
  '%s: kill -9 loses no acknowledged message',
  async (flush) => {
    const random = new SeededRandom()
    using folder = temporaryFolder('kills')
    const directory = join(folder.path, 'data')
    const settings = [...SETTINGS, `flushDiskType=${flush}`]
    const run = new KillRun(random, directory)
    let kill = 0
    for (; kill < KILLS || (kill < KILLS_MAX && run.tooRare().length > 0); kill += 1) {
      run.beforeStart()
      const broker = await KilledBroker.start(directory, settings)
      const why = `${flush}, seed ${random.seed}, kill ${kill}`
      try {
        expect(await run.problems(broker), why).toEqual([])
        const load = run.load(broker)
        const lifeMs = LIFE_MS_MIN + random.below(LIFE_MS_MAX - LIFE_MS_MIN)
        await new Promise((resolve) => setTimeout(resolve, kill < KILLS ? lifeMs : 4 * lifeMs))
        await broker.kill()
        await load
      } finally {
        broker.end()
      }
    }
    const last = await KilledBroker.start(directory, settings)
    expect(await run.problems(last), `${flush}, seed ${random.seed}`).toEqual([])
    expect((await last.stop()).exitCode).toBe(0)
    expect(existsSync(join(directory, 'abort'))).toBe(false)
    // The broker has served what is in the files: `verifyStore` reads them itself.
    const verified = await verifyStore(directory, { all: true })
    expect(verified.areQueuesVerified).toBe(true)
    expect(verified.segments.flatMap(({ damages }) => damages)).toEqual([])
    expect(verified.damagedQueues).toEqual([])
    console.log(`kills, ${flush}, seed ${random.seed}: ${kill} kills`, run.counts())
    expect(run.tooRare()).toEqual([])
  },
)

class KillRun {
  readonly #random: SeededRandom
  readonly #directory: string
  readonly #group: GroupOffsets
  readonly #loads: readonly KillLoad[]
  #segmentCount = 0

  constructor(random: SeededRandom, directory: string) {
    this.#random = random
    this.#directory = directory
    this.#group = new GroupOffsets(TOPICS, QUEUE_COUNT)
    this.#loads = [
      new SegmentDeletions(random, SEGMENT_BYTES),
      new KnownQueues(random, { topics: TOPICS, queueCount: QUEUE_COUNT }),
      new VolatileTopic(random),
      new ChangingTopic(random),
      this.#group,
    ]
  }

  beforeStart(): void {
    if (this.#random.below(STARTS_PER_RAISE) === 0) this.#group.raise(this.#directory)
  }

  /** Runs all loads until the broker is killed. */
  async load(broker: KilledBroker): Promise<void> {
    const loads = this.#loads.map((load) =>
      load.run(broker).catch((error: unknown) => {
        if (!(error instanceof Error) || !('code' in error)) throw error
      }),
    )
    await Promise.all(loads)
  }

  /** Differences between the broker's data and its earlier responses. */
  async problems(broker: KilledBroker): Promise<string[]> {
    const starts = segmentNames(join(this.#directory, 'commitlog')).map(Number)
    this.#segmentCount = Math.max(0, ...starts) / SEGMENT_BYTES
    const logStart = starts.length === 0 ? 0 : Math.min(...starts)
    const problems: string[] = []
    for (const load of this.#loads) problems.push(...(await load.problems(broker, logStart)))
    return problems.slice(0, 10)
  }

  /** Events that have not happened often enough yet. */
  tooRare(): string[] {
    const counts = this.counts()
    return Object.entries(LEAST_PER_KILL)
      .filter(([name, least]) => (counts[name] ?? 0) < least * KILLS)
      .map(([name]) => name)
  }

  counts(): Readonly<Record<string, number>> {
    const counts = this.#loads.map((load) => load.counts())
    return Object.assign({ 'segments begun': this.#segmentCount }, ...counts)
  }
}
