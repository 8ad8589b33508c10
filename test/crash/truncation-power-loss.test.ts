/**
 * Goal: after a loss of power at any step of a truncation, and of the start that finishes it, the
 * store has the old tail or the new one. Removed records never follow new ones.
 * Method: a disk in memory loses power at each of its calls, and keeps random unsynced blocks.
 */
import { describe, expect, test } from 'vitest'
import { silentLogger } from '../../engine/base/logger.ts'
import { hostOf } from '../../engine/format/host.ts'
import { createRecordSource, recordBytes } from '../../engine/format/record-encoder.ts'
import type { QueueTail } from '../../engine/log/queue-tail.ts'
import { type TruncationPlan, truncateOpenStore } from '../../engine/store/open-truncation.ts'
import { readAsJava } from '../helpers/java-reader.ts'
import { MemoryDisk } from '../helpers/memory-disk/memory-disk.ts'
import { PowerCut } from '../helpers/power-cut.ts'
import { firstSeed } from '../helpers/rotation.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import { SteppedStore } from '../helpers/stepped-store.ts'

const ROOT = '/store'
const OPTIONS = {
  segmentBytes: 4096,
  messageBytesMax: 4096,
  consumeQueueFileBytes: 20 * 8,
  indexSlotCount: 8,
  indexEntryCount: 16,
}
const COMMITS = 12
const PER_COMMIT = 3
const NO_HOST = hostOf('0.0.0.0', 0)
const SEED = firstSeed()

const CUTS = [
  { name: 'within the last commit', from: 34, voteBytes: 10 },
  { name: 'within a commit, two segments back', from: 13, voteBytes: 10 },
  { name: 'with a carried record that needs a new segment', from: 9, voteBytes: 1500 },
  { name: 'down to empty', from: 0, voteBytes: 10 },
]
type Cut = (typeof CUTS)[number]

function sourceOf(topic: string, body: string) {
  const [name, bytes] = [Buffer.from(topic), Buffer.from(body)]
  const fields = { topic: name, topicEnd: name.length, body: bytes, bodyEnd: bytes.length }
  return { ...createRecordSource(), ...fields, bornHost: NO_HOST, storeHost: NO_HOST }
}

const entry = (term: string, index: number): string => `${term}-${index}`.padEnd(200)
const entries = (term: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => entry(term, index))

/** Commits of entries, and then a vote. Everything is on the disk. */
function fill(stepped: SteppedStore, vote: string): void {
  const { log, tails } = stepped.store
  const bodies = entries('old', COMMITS * PER_COMMIT)
  while (bodies.length > 0) {
    const sources = bodies.splice(0, PER_COMMIT).map((body) => sourceOf('T', body))
    const bytes = PER_COMMIT * recordBytes(sources[0]!)
    log.makeRoom(bytes)
    const preparedTransactionOffset = log.appendedOffset + bytes
    for (const one of sources) log.append({ ...one, preparedTransactionOffset }, tails.tail('T', 0))
  }
  log.append(sourceOf('Vote', vote), tails.tail('Vote', 0))
  log.commitStaged()
  stepped.flush()
  stepped.reput()
  stepped.syncQueues()
}

function planOf(stepped: SteppedStore, from: number, vote: string): TruncationPlan {
  const messages = stepped.readAll()
  const tailOf = (topic: string): QueueTail => stepped.store.tails.tail(topic, 0)
  return {
    offset: messages[from]!.physicalOffset,
    commitOffset: messages[from - (from % PER_COMMIT)]!.physicalOffset,
    lastRecordOffset: messages[from - 1]?.physicalOffset ?? -1,
    lastTimestampMs: messages[from - 1]?.storeTimestampMs ?? 0,
    newestTimestampMs: Date.now(),
    queues: new Map([
      [tailOf('T'), from],
      [tailOf('Vote'), 0],
    ]),
    carried: { source: sourceOf('Vote', vote), tail: tailOf('Vote') },
  }
}

class Trial {
  readonly disk = new MemoryDisk()
  readonly power = new PowerCut(this.disk)
  readonly random: SeededRandom
  readonly vote: string
  readonly #cut: Cut

  constructor(cut: Cut, seed: number) {
    this.#cut = cut
    this.vote = 'v'.repeat(cut.voteBytes)
    this.random = new SeededRandom(seed)
  }

  open(clock?: () => number): SteppedStore {
    const stepped = new SteppedStore(this.power.files, ROOT, OPTIONS, clock && { clock })
    stepped.reput()
    return stepped
  }

  /** @returns whether the truncation was complete before the loss of power */
  truncate(callCount: number): boolean {
    const stepped = this.open()
    fill(stepped, this.vote)
    const plan = planOf(stepped, this.#cut.from, this.vote)
    const { files } = this.power
    const parts = { store: stepped.store, files, logger: silentLogger, onCut: () => undefined }
    return this.losePower(callCount, () => truncateOpenStore(parts, plan))
  }

  losePower(callCount: number, act: () => void): boolean {
    this.power.cutAfter(callCount)
    try {
      act()
    } catch (error) {
      if (!this.power.isGone) throw error
    }
    const isComplete = !this.power.isGone
    this.disk.crash(this.random.below(3) === 0 ? undefined : this.random)
    this.power.restore()
    return isComplete
  }
}

const bodiesOf = (stepped: SteppedStore, topic = 'T'): string[] =>
  stepped.readAll(topic).map(({ body }) => body.toString())

describe(`a truncation (seed ${SEED})`, () => {
  test.each(CUTS)('$name is atomic', (cut) => {
    const lengths: number[] = []
    for (let callCount = 0, isComplete = false; !isComplete; callCount += 1) {
      const trial = new Trial(cut, SEED + callCount)
      isComplete = trial.truncate(callCount)
      trial.losePower(trial.random.below(80), () => trial.open())
      const stepped = trial.open()
      const kept = stepped.readAll()
      lengths.push(kept.length)
      expect(bodiesOf(stepped)).toEqual(entries('old', kept.length))
      expect(bodiesOf(stepped, 'Vote')).toEqual([trial.vote])
      const lastEnd = kept.at(-1)?.preparedTransactionOffset ?? 0
      const lastBytes = recordBytes(sourceOf('T', entry('old', 0)))
      expect(lastEnd).toBe(kept.length === 0 ? 0 : kept.at(-1)!.physicalOffset + lastBytes)
      // It has the size of a removed record, so the next one of those would adjoin it.
      trial.losePower(Number.POSITIVE_INFINITY, () => {
        stepped.append({ body: entry('new', 0) })
        stepped.flush()
      })
      const wanted = [...entries('old', kept.length), entry('new', 0)]
      const { messages } = readAsJava(trial.disk, ROOT, OPTIONS)
      expect(messages.filter(({ topic }) => topic === 'T').map(({ body }) => body)).toEqual(wanted)
      expect(bodiesOf(trial.open())).toEqual(wanted)
    }
    expect([...new Set(lengths)]).toEqual([COMMITS * PER_COMMIT, cut.from])
    expect(lengths.at(-1)).toBe(cut.from)
  })

  test('is dropped when a program that does not know it has written since', () => {
    const path = `${ROOT}/agena/truncation`
    const interrupt = (callCount: number): Trial => {
      const trial = new Trial(CUTS[0]!, SEED)
      trial.truncate(callCount)
      return trial.disk.exists(path) ? trial : interrupt(callCount + 1)
    }
    const trial = interrupt(0)
    trial.disk.rename(path, `${path}-unknown`)
    const other = trial.open(() => Date.now() + 1000)
    other.append({ body: 'later' })
    other.close()
    trial.disk.rename(`${path}-unknown`, path)
    expect(bodiesOf(trial.open())).toEqual([...entries('old', COMMITS * PER_COMMIT), 'later'])
    expect(trial.disk.exists(path)).toBe(false)
  })
})
