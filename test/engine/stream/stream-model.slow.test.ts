/** Random histories of a store with streams, compared with a list of its events. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { endLogAt } from '../../../engine/store/replaced-log.ts'
import type { Steps } from '../../../engine/stream/stream-steps.ts'
import { CorruptStreamFile } from '../../../engine/stream/unit-files.ts'
import { isLong } from '../../helpers/crash-lane.ts'
import { FAILED_SEEDS } from '../../helpers/failed-seeds.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { firstSeed } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { deletableEnd, failing, ROOT, SIZES, SteppedStreams, WORK } from './stepped-streams.ts'

const HISTORY_COUNT = isLong ? 100 : 6
const ACTION_COUNT = 250
const TOPICS = ['Accounts', 'a,b$c']
const NAMES = [
  'busy',
  'x',
  'a,b/%24$\u0002',
  '账户',
  ...Array.from('abcdefghijkl', (c) => `${c}-1`),
]
const FOLDER = join(WORK, 'streams')

interface Event {
  readonly topic: string
  readonly name: string
  readonly physicalOffset: number
}

class History {
  readonly #random: SeededRandom
  readonly #disk = new MemoryDisk()
  #events: Event[] = []
  #store: SteppedStreams
  /** The long work in progress, and what follows it. */
  #job: { readonly steps: Steps; readonly onDone?: () => void } | undefined
  #comparedCount = 0
  #isLogFull = false
  /** Only then may a read find a corrupt unit. */
  #isDamaged = false
  #streamFault: string | undefined

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
    this.#store = this.#open()
  }

  /** @returns the number of events that were compared */
  run(): number {
    const actions: [weight: number, action: () => void][] = [
      [30, () => this.#append()],
      [5, () => this.#appendForeign()],
      [4, () => this.#failWrite()],
      [30, () => this.#work()],
      [3, () => this.#workWithFault()],
      [4, () => this.#store.stepped.flush()],
      [6, () => this.#check()],
      [4, () => this.#crash()],
      [3, () => this.#changeClosed()],
      [1, () => this.#deleteTopic()],
    ]
    const choices = actions.flatMap(([weight, action]) =>
      Array.from({ length: weight }, () => action),
    )
    for (let count = 0; count < ACTION_COUNT; count += 1) this.#random.pick(choices)()
    this.#check()
    return this.#comparedCount
  }

  #open(): SteppedStreams {
    const files = failing(this.#disk, (call) =>
      this.#isLogFull && call === 'write' ? 'ENOSPC' : undefined,
    )
    const streamFiles = failing(this.#disk, (call) => {
      const isHit = this.#streamFault !== undefined && !['close', 'unlink'].includes(call)
      return isHit && this.#random.below(4) === 0 ? this.#streamFault : undefined
    })
    const store = new SteppedStreams(files, streamFiles)
    const { writtenOffset } = store.streams.log
    this.#events = this.#events.filter(({ physicalOffset }) => physicalOffset < writtenOffset)
    this.#job = { steps: store.keeper.prepare() }
    return store
  }

  #pick(): { topic: string; name: string } {
    const random = this.#random
    if (random.below(2) === 0) return { topic: 'Accounts', name: 'busy' }
    return { topic: random.pick(TOPICS), name: random.pick(NAMES) }
  }

  #eventsOf(topic: string, name: string): number[] {
    const events = this.#events.filter((one) => one.topic === topic && one.name === name)
    return events.map(({ physicalOffset }) => physicalOffset)
  }

  #append(): void {
    if (!this.#store.streams.isReady) return this.#work()
    for (let count = this.#random.below(40); count > 0; count -= 1) {
      const { topic, name } = this.#pick()
      const physicalOffset = this.#store.stage(topic, name, this.#random.below(4) > 0)
      this.#events.push({ topic, name, physicalOffset })
    }
    if (this.#random.below(3) > 0) this.#store.streams.log.commitStaged()
  }

  /** Another writer names two streams and a light queue, and copies the record to a retry topic. */
  #appendForeign(stepped = this.#store.stepped): void {
    const names = ['x', this.#random.pick(['busy', 'a-1'])]
    const keys = [...names.map((name) => `%LMQ%$Accounts$${name}`), '%LMQ%other']
    const offsets = [...names.map((name) => this.#eventsOf('Accounts', name).length), 3]
    const properties =
      `INNER_MULTI_QUEUE_OFFSET\u0001${offsets.join()}\u0002` +
      `INNER_MULTI_DISPATCH\u0001${keys.join()}\u0002`
    stepped.stage({ topic: '%RETRY%group', properties })
    stepped.stage({ topic: 'Accounts', properties })
    const physicalOffset = stepped.store.log.lastPhysicalOffset
    for (const name of names) this.#events.push({ topic: 'Accounts', name, physicalOffset })
  }

  #failWrite(): void {
    const { log } = this.#store.streams
    this.#append()
    this.#isLogFull = true
    log.commitStaged()
    this.#isLogFull = false
    this.#events = this.#events.filter(({ physicalOffset }) => physicalOffset < log.writtenOffset)
  }

  #work(): void {
    this.#job ??= this.#nextJob()
    for (let count = this.#random.below(6); count >= 0; count -= 1) {
      const { steps, onDone } = this.#job
      if (!this.#store.step(steps)) continue
      this.#job = undefined
      return onDone?.()
    }
  }

  #workWithFault(): void {
    this.#streamFault = this.#random.pick(['EIO', 'EMFILE', 'ENOSPC'])
    try {
      this.#work()
    } catch (error) {
      if (systemErrorCode(error) !== this.#streamFault) throw error
      this.#job = undefined
    }
    this.#streamFault = undefined
    this.#finishJob()
    this.#store.run(this.#store.keeper.save())
  }

  #nextJob(): { readonly steps: Steps; readonly onDone?: () => void } {
    const { keeper, stepped, streams } = this.#store
    if (!streams.isReady) return { steps: keeper.prepare() }
    const endOffset = this.#random.below(2) === 0 ? deletableEnd(stepped) : undefined
    if (endOffset === undefined) return { steps: keeper.save() }
    return { steps: keeper.trim(endOffset), onDone: () => stepped.deleteOldest() }
  }

  #finishJob(): void {
    while (this.#job !== undefined || !this.#store.streams.isReady) this.#work()
  }

  #crash(): void {
    this.#store.stepped.kill()
    if (this.#random.below(3) > 0) this.#disk.crash(this.#random)
    this.#store = this.#open()
  }

  /** What may happen to a store between a clean stop and the next start. */
  #changeClosed(): void {
    this.#check()
    this.#store.close()
    this.#isDamaged = false
    const disk = this.#disk
    const derived = disk.list(FOLDER).map((name) => join(FOLDER, name))
    const changes = [
      () => derived.forEach((path) => disk.unlink(path)),
      () => disk.unlink(this.#random.pick(derived)),
      () => this.#damage(this.#random.pick(derived)),
      () => this.#damage(join(WORK, 'stream-ends')),
      () => disk.unlink(join(WORK, 'stream-ends')),
      () => this.#runWithoutStreams(),
      () => this.#runWithoutStreams(),
      () => this.#cut(),
    ]
    this.#random.pick(changes)()
    disk.syncAll()
    this.#store = this.#open()
    // One of the two copies of the ends may be lost, and the start restores it.
    this.#check()
  }

  #damage(path: string): void {
    this.#isDamaged = true
    const fd = this.#disk.open(path, 'write')
    const bytes = this.#random.bytes(64)
    this.#disk.write(fd, bytes, 0, bytes.length, this.#random.below(this.#disk.sizeBytes(fd)))
    this.#disk.close(fd)
  }

  #runWithoutStreams(): void {
    const stepped = new SteppedStore(this.#disk, ROOT, SIZES)
    for (let count = this.#random.below(120); count > 0; count -= 1)
      stepped.stage({ body: 'other' })
    for (let count = this.#random.below(9); count > 0; count -= 1) {
      if (deletableEnd(stepped) !== undefined) stepped.deleteOldest()
    }
    if (this.#random.below(2) === 0) this.#appendForeign(stepped)
    stepped.close()
  }

  #cut(): void {
    const offset = this.#random.pick([...this.#events.slice(-99), undefined])?.physicalOffset ?? -1
    const { startOffset } = this.#store.streams
    if (offset <= startOffset) return
    const store = { files: this.#disk, directory: ROOT, options: SIZES, logger: silentLogger }
    endLogAt(store, { offset, lastTimestampMs: 0 })
    this.#events = this.#events.filter(({ physicalOffset }) => physicalOffset < offset)
  }

  #deleteTopic(): void {
    this.#finishJob()
    const topic = this.#random.pick(TOPICS)
    this.#store.stepped.deleteTopic(topic)
    this.#events = this.#events.filter((event) => event.topic !== topic)
    this.#store.keeper.invalidate()
  }

  #check(): void {
    this.#finishJob()
    const { streams, keeper, stepped } = this.#store
    // A trim that has failed is repeated.
    if (streams.startOffset > streams.log.segments.startOffset) {
      this.#store.run(keeper.trim(streams.startOffset))
      stepped.deleteOldest()
    }
    try {
      this.#compare()
    } catch (error) {
      if (!(error instanceof CorruptStreamFile) || !this.#isDamaged) throw error
      keeper.invalidate()
      this.#store.prepare()
      this.#compare()
    }
  }

  #compare(): void {
    const { streams } = this.#store
    const { startOffset } = streams.log.segments
    for (const topic of TOPICS) {
      for (const name of NAMES) {
        const all = this.#eventsOf(topic, name)
        const kept = all.filter((offset) => offset >= startOffset)
        const id = streams.find(topic, name)
        this.#comparedCount += kept.length
        const first = all.length - kept.length
        const range = [topic, name, streams.minOffset(id), streams.nextOffset(id)]
        assert.deepEqual(range, [topic, name, first, all.length])
        assert.deepEqual(this.#store.places(topic, name), kept.slice(0, 1024))
        const from = first + this.#random.below(kept.length + 1)
        assert.deepEqual(this.#store.places(topic, name, from, from + 3), all.slice(from, from + 3))
        if (id >= 0) assert.deepEqual([streams.topicOf(id), streams.nameOf(id)], [topic, name])
      }
    }
  }
}

describe('streams', () => {
  const first = firstSeed()
  const seeds = Array.from({ length: HISTORY_COUNT }, (_, index) => first + index)
  it.each(seeds)('match their events through faults, trims and power loss (seed %i)', (seed) => {
    expect(new History(seed).run()).toBeGreaterThan(0)
  })

  it.each(FAILED_SEEDS['stream-model'])(
    'match their events with seed %i, which once failed',
    (seed) => {
      expect(new History(seed).run()).toBeGreaterThan(0)
    },
  )
})
