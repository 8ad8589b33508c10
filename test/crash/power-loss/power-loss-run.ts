import { alignUp, PAGE_BYTES } from '../../../engine/base/units.ts'
import { RECORD_MIN_BYTES } from '../../../engine/format/record-format.ts'
import { BlockFiller } from '../../../engine/log/block-filler.ts'
import type { BuiltFiles } from '../../../engine/store/checkpoint-keeper.ts'
import type { StoreOptions } from '../../../engine/store/store-options.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { PowerCut } from '../../helpers/power-cut.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { EventCounts } from './event-counts.ts'
import { checkAsJava } from './java-checker.ts'
import { LogModel } from './log-model.ts'
import type { PlantedBug } from './planted-bugs.ts'
import { assertStore, checkIndex, checkLog, checkQueues } from './store-checker.ts'
import { WholeFiles } from './whole-files.ts'

export const ROOT = '/store'
export const OPTIONS = {
  segmentBytes: 8 * 1024,
  messageBytesMax: 4 * 1024,
  consumeQueueFileBytes: 20 * 32,
  indexSlotCount: 200,
  indexEntryCount: 64,
} satisfies StoreOptions
export const TOPICS = ['A', 'B', 'LongerTopic'] as const
const QUEUES = 2
const KEYS = 12
const STEPS_MAX = 30
const CALLS_MAX = 60
/** May be more than the time before the checkpoint from which RocketMQ recovers. */
const CLOCK_STEP_MS = 2000
const START_MS = 1_700_000_000_000

export interface PowerLossOptions {
  readonly seed: number
  readonly crashes: number
  /** A bug that the checker must find. */
  readonly bug?: PlantedBug | undefined
  /** Another bug: deletes segments before their queues and index are on the disk. */
  readonly isPremature?: boolean | undefined
  /** Runs the filler after some writes. With a bug, it gets an offset that is a page too low. */
  readonly filler?: 'sound' | 'with a bug' | undefined
  /** Counts the events of several runs. */
  readonly counts?: EventCounts | undefined
  /** Called after each loss of power, before the next start. */
  readonly onLoss?: ((disk: MemoryDisk) => void) | undefined
}

type Step = (stepped: SteppedStore) => void

/**
 * Runs random steps on a store, cuts the power at a random call, opens the store again and checks
 * it. Repeats this with the same disk.
 */
export class PowerLossRun {
  readonly #random: SeededRandom
  readonly #disk = new MemoryDisk()
  readonly #wholeFiles = new WholeFiles(this.#disk)
  readonly #power: PowerCut
  readonly #model = new LogModel()
  readonly #options: PowerLossOptions
  readonly #counts: EventCounts
  /** Whether the system only writes data to the disk when it is synced. */
  readonly #isLazy: boolean
  #nowMs = START_MS
  #sent = 0
  /** Files that reput has written and that are not synced yet. */
  #built: BuiltFiles[] = []
  readonly #steps: readonly (readonly [weight: number, step: Step])[] = [
    [40, (stepped) => this.#append(stepped)],
    [14, (stepped) => this.#commitStaged(stepped)],
    [10, (stepped) => this.#flush(stepped)],
    [8, (stepped) => this.#reputStep(stepped)],
    [6, (stepped) => this.#takeBuilt(stepped)],
    [6, (stepped) => this.#syncBuilt(stepped)],
    [6, () => this.#writeBack()],
    [4, () => this.#wait()],
    [2, (stepped) => this.#deleteTopic(stepped)],
    [3, (stepped) => this.#deleteOldest(stepped)],
    [2, (stepped) => this.#check(stepped)],
  ]

  constructor(options: PowerLossOptions) {
    this.#options = options
    this.#counts = options.counts ?? new EventCounts()
    this.#random = new SeededRandom(options.seed)
    this.#isLazy = this.#random.below(4) === 0
    this.#power = new PowerCut(this.#disk, {
      instead: options.bug?.(this.#random),
      onRename: (from, to) => this.#noteRename(from, to),
    })
  }

  /** @throws {StoreDifference} or an error of the store before the loss of power */
  run(): void {
    const now = Date.now
    Date.now = () => this.#nowMs
    try {
      for (let crash = 0; crash < this.#options.crashes; crash += 1) this.#lifetime()
    } finally {
      Date.now = now
    }
  }

  #lifetime(): void {
    this.#wait()
    // In one start of four, the power may be lost again.
    if (this.#random.below(4) === 0) this.#power.cutAfter(this.#random.below(CALLS_MAX))
    const stepped = this.#untilPowerIsGone(() => this.#open())
    if (stepped === undefined) {
      this.#counts.add('losses during a start')
    } else {
      this.#power.cutAfter(this.#random.below(CALLS_MAX))
      this.#untilPowerIsGone(() => this.#work(stepped))
    }
    this.#power.cut()
    this.#counts.add('losses of power')
    this.#disk.crash(this.#isLazy ? undefined : this.#random)
    this.#power.restore()
    this.#wholeFiles.check()
    this.#options.onLoss?.(this.#disk)
    checkAsJava(this.#disk, ROOT, OPTIONS, this.#model)
  }

  /** Ignores errors of the store after the loss of power. */
  #untilPowerIsGone<T>(act: () => T): T | undefined {
    try {
      return act()
    } catch (error) {
      if (!this.#power.isGone) throw error
      return undefined
    }
  }

  #open(): SteppedStore {
    const torn = this.#tornFiles()
    const stepped: SteppedStore = new SteppedStore(this.#power.files, ROOT, OPTIONS, {
      onWritten: (offset) => this.#fill(stepped, offset),
    })
    checkLog(stepped, this.#disk, this.#model)
    const { startOffset } = stepped.store.log.segments
    const lostCount = this.#model.recover({
      startOffset,
      endOffset: stepped.store.recovered.endOffset,
    })
    this.#counts.add('messages lost that were not acknowledged', lostCount)
    const isTorn = this.#tornFiles().some((name) => !torn.includes(name))
    if (isTorn) this.#counts.add('torn writes cut away')
    this.#built = []
    if (this.#random.below(2) === 0) this.#check(stepped)
    return stepped
  }

  /** A new filler that has seen many flushes writes at once. */
  #fill({ store }: SteppedStore, writtenOffset: number): void {
    const { filler: kind } = this.#options
    if (kind === undefined || this.#random.below(2) === 0) return
    const segment = store.log.segments.last!
    const filler = new BlockFiller(store.files, writtenOffset)
    for (let count = 0; count < 100; count += 1) filler.onFlushed(writtenOffset)
    const offset = kind === 'sound' ? writtenOffset : writtenOffset - PAGE_BYTES
    filler.onWritten(segment, Math.max(segment.startOffset, offset))
  }

  #work(stepped: SteppedStore): void {
    const steps = this.#random.below(STEPS_MAX)
    for (let count = 0; count < steps; count += 1) this.#pickStep()(stepped)
    if (this.#random.below(4) !== 0) return
    // In every second stop, the power stays until its end.
    if (this.#random.below(2) === 0) this.#power.restore()
    while (this.#built.length > 0) this.#syncBuilt(stepped)
    stepped.close()
    this.#acknowledge(stepped.store.log.writtenOffset)
    this.#counts.add('clean stops')
  }

  #acknowledge(flushedOffset: number): void {
    this.#counts.add('messages acknowledged', this.#model.acknowledge(flushedOffset))
  }

  /** Files with the torn ends that starts have cut off. */
  #tornFiles(): string[] {
    return this.#disk.list(`${ROOT}/agena`).filter((name) => name.startsWith('torn-'))
  }

  #noteRename(from: string, to: string): void {
    if (this.#wholeFiles.note(from, to)) this.#counts.add('small files replaced')
    if (to.endsWith('/checkpoint')) this.#counts.add('checkpoints moved')
    if (/\/commitlog\/\d+$/.test(to)) this.#counts.add('segments begun')
  }

  #pickStep(): Step {
    const total = this.#steps.reduce((sum, [weight]) => sum + weight, 0)
    let left = this.#random.below(total)
    for (const [weight, step] of this.#steps) {
      if (left < weight) return step
      left -= weight
    }
    throw new Error('the weights add up')
  }

  #append(stepped: SteppedStore): void {
    const topic = this.#random.pick(TOPICS)
    const queueId = this.#random.below(QUEUES)
    const keys = [`k${this.#random.below(KEYS)}`, `m${this.#sent}`]
    const tags = this.#random.below(4) === 0 ? 't'.repeat(this.#random.below(700)) : ''
    const otherBytes = RECORD_MIN_BYTES + `${topic}KEYS..${keys.join(' ')}TAGS..${tags}`.length
    const bodyBytes = this.#bodyBytes(stepped.store.log.appendedOffset + otherBytes)
    const body = `${this.#sent}`.padEnd(bodyBytes, `${this.#sent}.`)
    this.#sent += 1
    stepped.stage({ topic, queueId, body, keys: keys.join(' '), ...(tags === '' ? {} : { tags }) })
    const { lastPhysicalOffset, lastQueueOffset, lastRecordBytes } = stepped.store.log
    this.#model.append({
      topic,
      queueId,
      queueOffset: lastQueueOffset,
      physicalOffset: lastPhysicalOffset,
      end: lastPhysicalOffset + lastRecordBytes,
      body,
      keys,
      tags,
    })
  }

  /** Most bodies are small. Some records end at a page or just after it, followed by few zeros. */
  #bodyBytes(offset: number): number {
    const kind = this.#random.below(12)
    if (kind === 0) return this.#random.below(3000)
    if (kind > 2) return this.#random.below(200)
    return (alignUp(offset, PAGE_BYTES) - offset + this.#random.below(12)) % OPTIONS.messageBytesMax
  }

  #commitStaged(stepped: SteppedStore): void {
    const { log } = stepped.store
    const count = this.#model.messagesFrom(log.writtenOffset).length
    log.commitStaged()
    if (count > 1) this.#counts.add('writes of several messages')
  }

  #flush(stepped: SteppedStore): void {
    const { writtenOffset } = stepped.store.log
    stepped.flush()
    this.#acknowledge(writtenOffset)
  }

  #reputStep(stepped: SteppedStore): void {
    stepped.reputter.reputStep(stepped.store.log.writtenOffset)
  }

  #takeBuilt(stepped: SteppedStore): void {
    this.#built.push(stepped.takeBuilt({ isThorough: this.#random.below(2) === 0 }))
  }

  #syncBuilt(stepped: SteppedStore): void {
    const built = this.#built.shift()
    if (built !== undefined) stepped.syncBuilt(built)
  }

  #deleteTopic(stepped: SteppedStore): void {
    const topic = this.#random.pick(TOPICS)
    stepped.store.log.commitStaged()
    this.#model.beginDeletion(topic)
    stepped.deleteTopic(topic)
    this.#acknowledge(stepped.store.log.writtenOffset)
    this.#model.acknowledgeDeletion(topic)
    this.#counts.add('topics deleted')
  }

  #deleteOldest(stepped: SteppedStore): void {
    const startOffset = stepped.oldestEnd({
      isPremature: this.#options.isPremature === true,
    })
    if (startOffset === undefined) return
    this.#model.deleteBefore(startOffset)
    stepped.deleteOldest()
    this.#model.deletedBefore(startOffset)
    this.#counts.add('segments deleted')
  }

  #check(stepped: SteppedStore): void {
    const isWritten = stepped.store.log.commitStaged()
    assertStore(isWritten, () => 'a write failed although the power is on')
    stepped.reput()
    checkQueues(stepped, this.#model)
    checkIndex(this.#disk, ROOT, OPTIONS, this.#model)
  }

  #writeBack(): void {
    if (!this.#isLazy) this.#disk.writeBack(this.#random)
  }

  #wait(): void {
    this.#nowMs += this.#random.below(CLOCK_STEP_MS)
  }
}
