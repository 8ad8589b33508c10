/** Random histories of lite topics that are released and used again, compared with their log. */
import assert from 'node:assert/strict'
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { endLogAt } from '../../../engine/store/replaced-log.ts'
import { tablePath } from '../../../engine/stream/stream-recovery.ts'
import type { Steps } from '../../../engine/stream/stream-steps.ts'
import { isLong } from '../../helpers/crash-lane.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { firstSeed } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { deletableEnd, failing, ROOT, SIZES, SteppedStreams, WORK } from './stepped-streams.ts'

const HISTORY_COUNT = isLong ? 300 : 3
const ACTION_COUNT = 250
const TOPICS = ['Chats', 'Rooms']
const NAMES = ['a', 'b', 'c', 'dd', 'ee', 'ff']
const GROUPS = ['readers', 'auditors']

/** One use of a name, from offset 0 to its release. */
interface Life {
  readonly events: number[]
  readonly offsets: Map<string, number>
}

/** By `topic/name`. */
type Lives = Map<string, Life>

class History {
  readonly #random: SeededRandom
  readonly #disk = new MemoryDisk()
  #records: { physicalOffset: number; topic: string; apply: (lives: Lives) => unknown }[] = []
  #store: SteppedStreams
  #job: { readonly steps: Steps; readonly onDone?: () => void } | undefined
  #isLogFull = false
  #comparedCount = 0

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
    this.#store = this.#open()
  }

  /** @returns the number of events and offsets that were compared */
  run(): number {
    const actions: [weight: number, action: () => void][] = [
      [25, () => this.#send()],
      [15, () => this.#commit()],
      [12, () => this.#release()],
      [1, () => this.#removeGroup()],
      [3, () => this.#failWrite()],
      [25, () => this.#work()],
      [8, () => this.#check()],
      [6, () => this.#crash()],
      [2, () => this.#changeClosed()],
      [1, () => this.#rebuild()],
    ]
    const choices = actions.flatMap(([weight, action]) =>
      Array.from({ length: weight }, () => action),
    )
    for (let count = 0; count < ACTION_COUNT; count += 1) {
      if (!this.#store.streams.isReady) this.#finishJob()
      this.#random.pick(choices)()
    }
    this.#check()
    return this.#comparedCount
  }

  #open(): SteppedStreams {
    const fails = (call: string) => (this.#isLogFull && call === 'write' ? 'ENOSPC' : undefined)
    this.#store = new SteppedStreams(failing(this.#disk, fails), this.#disk)
    this.#job = undefined
    this.#forgetUnwritten()
    return this.#store
  }

  #forgetUnwritten(): void {
    const { writtenOffset } = this.#store.streams.log
    this.#records = this.#records.filter(({ physicalOffset }) => physicalOffset < writtenOffset)
  }

  #pick() {
    const [topic, name] = [this.#random.pick(TOPICS), this.#random.pick(NAMES)]
    const { streams } = this.#store
    return {
      topic,
      name,
      key: `${topic}/${name}`,
      next: streams.nextOffset(streams.find(topic, name)),
    }
  }

  #note(topic: string, apply: (lives: Lives) => unknown): void {
    this.#records.push({ physicalOffset: this.#store.streams.log.lastPhysicalOffset, topic, apply })
  }

  #send(): void {
    for (let count = this.#random.below(20); count > 0; count -= 1) {
      const { topic, name, key, next } = this.#pick()
      // RocketMQ releases a name without a record.
      const offset = this.#random.below(40) === 0 ? 0 : next
      const physicalOffset = this.#store.stageLite(topic, name, offset)
      this.#note(topic, (lives) => {
        if (offset === 0) lives.set(key, { events: [], offsets: new Map() })
        assert.equal(lives.get(key)?.events.push(physicalOffset), offset + 1)
      })
    }
  }

  #commit(): void {
    const { topic, name, key, next } = this.#pick()
    const group = this.#random.pick(GROUPS)
    const offset = this.#random.pick([next, this.#random.below(next + 1)])
    this.#store.stageJournal({ kind: 'offsets', topic, group, names: [name], offsets: [offset] })
    this.#note(topic, (lives) => lives.get(key)?.offsets.set(group, offset))
    this.#store.streams.log.commitStaged()
  }

  #release(): void {
    const { topic, name, key } = this.#pick()
    this.#store.stageJournal({ kind: 'release', topic, names: [name] })
    this.#note(topic, (lives) => lives.delete(key))
  }

  #removeGroup(): void {
    const group = this.#random.pick(GROUPS)
    const beforeOffset = this.#store.streams.log.appendedOffset
    this.#store.stageJournal({ kind: 'remove-group', group, beforeOffset })
    this.#note('', (lives) => lives.forEach(({ offsets }) => void offsets.delete(group)))
  }

  #failWrite(): void {
    this.#send()
    this.#isLogFull = true
    this.#store.streams.log.commitStaged()
    this.#isLogFull = false
    this.#forgetUnwritten()
  }

  #work(): void {
    const { keeper, stepped, streams } = this.#store
    if (!streams.isReady) this.#job ??= { steps: keeper.prepare() }
    if (this.#job === undefined) {
      const end = this.#random.below(3) === 0 ? deletableEnd(stepped) : undefined
      const onDone = () => stepped.deleteOldest()
      this.#job = end === undefined ? { steps: keeper.save() } : { steps: keeper.trim(end), onDone }
    }
    const { steps, onDone } = this.#job
    for (let count = this.#random.below(4); count >= 0; count -= 1) {
      if (!this.#store.step(steps)) continue
      this.#job = undefined
      return onDone?.()
    }
  }

  #finishJob(): void {
    while (this.#job !== undefined || !this.#store.streams.isReady) this.#work()
  }

  #crash(): void {
    if (this.#random.below(2) === 0) this.#finishJob()
    this.#store.stepped.kill()
    if (this.#random.below(2) === 0) this.#disk.crash(this.#random)
    this.#open()
  }

  #changeClosed(): void {
    this.#finishJob()
    this.#store.close()
    const offset = this.#random.pick([...this.#records.slice(-30), undefined])?.physicalOffset ?? 0
    const store = { files: this.#disk, directory: ROOT, options: SIZES, logger: silentLogger }
    if (offset > this.#store.streams.startOffset && this.#random.below(2) === 0) {
      endLogAt(store, { offset, lastTimestampMs: 0 })
    } else this.#disk.unlink(tablePath(WORK))
    this.#disk.syncAll()
    this.#open()
  }

  #rebuild(): void {
    this.#finishJob()
    this.#store.stepped.deleteTopic('Rooms')
    this.#records = this.#records.filter(({ topic }) => topic !== 'Rooms')
    this.#store.keeper.invalidate()
  }

  #check(): void {
    this.#finishJob()
    const { streams } = this.#store
    const lives: Lives = new Map()
    for (const { apply } of this.#records) apply(lives)
    for (const topic of TOPICS) {
      for (const name of NAMES) this.#compare(topic, name, lives.get(`${topic}/${name}`))
      const found = NAMES.filter((name) => streams.find(topic, name) >= 0)
      const listed = streams.idsOf(topic, 0, streams.count).map((id) => streams.nameOf(id))
      assert.deepEqual([streams.countOf(topic), listed.sort()], [found.length, found])
    }
  }

  #compare(topic: string, name: string, life: Life | undefined): void {
    const { streams } = this.#store
    const { events = [], offsets } = life ?? {}
    const kept = events.filter((offset) => offset >= streams.startOffset)
    assert.deepEqual(this.#store.places(topic, name), kept)
    const id = streams.find(topic, name)
    // A name without events may be forgotten.
    const next = kept.length === 0 && streams.nextOffset(id) === 0 ? 0 : events.length
    const first = next - kept.length
    assert.deepEqual([streams.minOffset(id), streams.nextOffset(id)], [first, next])
    for (const group of id < 0 ? [] : GROUPS) {
      const logged = streams.table.topicOf(id).groups.get(group)?.offsetIn(id) ?? -1
      const wanted = Math.min(next, offsets?.get(group) ?? -1)
      assert.equal(Math.max(first, logged), Math.max(first, wanted), `${topic} ${name} ${group}`)
    }
    this.#comparedCount += kept.length + (offsets?.size ?? 0)
  }
}

describe('lite topics', () => {
  const seeds = Array.from({ length: HISTORY_COUNT }, (_, index) => firstSeed() + index)
  it.each(seeds)('match their log through releases, trims and power loss (seed %i)', (seed) => {
    expect(new History(seed).run()).toBeGreaterThan(0)
  })
})
