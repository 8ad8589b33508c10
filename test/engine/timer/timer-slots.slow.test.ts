/**
 * Goal: every message is delivered once and at its time, however long it waits, while the broker is
 * stopped, killed or down for weeks, and the clock is set back.
 * Method: weeks in fast motion. The places of the messages in the commit log are their numbers.
 */
import { expect, test } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { createDueMessage, DueKind } from '../../../engine/timer/due-heap.ts'
import { TimerFiles } from '../../../engine/timer/timer-files.ts'
import { LoadStep, rolledSlotMs, TimerSlots } from '../../../engine/timer/timer-slots.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SECOND = 1000
const HOUR = 3600 * SECOND
const DAY = 24 * HOUR
const STEPS = 200
const files = nodeFileSystem()

interface Message {
  readonly id: number
  readonly dueMs: number
}

class Simulation {
  nowMs = 1_800_000_000_000
  /** The timer topic. */
  readonly log: Message[] = []
  readonly delivered = new Map<number, number>()
  readonly earlyIds: number[] = []
  /** Places of the messages that were delivered or stored again, as a scan of the log has them. */
  readonly finished = new Set<number>()
  readonly #root: string
  #files!: TimerFiles
  #slots!: TimerSlots
  #entered = 0

  constructor(root: string) {
    this.#root = root
    this.#open()
  }

  send(id: number, delayMs: number): void {
    this.log.push({ id, dueMs: this.nowMs + delayMs })
  }

  /** Enters, loads and delivers until nothing more is due. */
  run(): void {
    for (let isDone = false; !isDone;) {
      isDone = this.#enterAll()
      while (this.#slots.load(this.nowMs, 50) === LoadStep.MORE) isDone = false
      if (this.#deliverAll()) isDone = false
      if (this.#slots.pass(this.nowMs)) isDone = false
    }
  }

  save(): void {
    this.#slots.write()
    const check = {
      nextSlotMs: this.#slots.nextSecond * SECOND,
      logPosition: this.#files.log.writtenPosition,
      queueOffset: this.#entered,
      counter: 1,
      commitLogOffset: 0,
      movedOffset: 0,
    }
    this.#files.write()
    this.#files.writeCheck(check)
  }

  restart(end: 'stop' | 'kill'): void {
    if (end === 'stop') {
      this.#slots.settle()
      this.save()
      // RocketMQ does not look for what was delivered: after a stop, no such message may be left in
      // the slots that were begun. FinishedMessages keeps those of later slots.
      for (const place of this.finished) {
        if ((this.log[place]?.dueMs ?? 0) <= this.nowMs) this.finished.delete(place)
      }
    }
    this.#files.close()
    this.#open()
  }

  #open(): void {
    const layout = storeLayout(this.#root)
    this.#files = new TimerFiles(
      { files, layout, logFileBytes: 100 * 52 + 16 },
      { endOffset: this.log.length, queueOffsetOf: ({ physicalOffset }) => physicalOffset },
    )
    this.#entered = this.#files.queueOffset
    this.#slots = new TimerSlots(this.#files, this.nowMs)
  }

  #enterAll(): boolean {
    let isDone = true
    for (; this.#entered < this.log.length; this.#entered += 1) {
      const dueMs = this.log[this.#entered]?.dueMs ?? 0
      const slotMs = Math.floor((dueMs - 1) / SECOND) * SECOND
      const place = { physicalOffset: this.#entered, recordBytes: 1, realTopicHash: 0 }
      const message = { slotMs, dueMs, storedMs: this.nowMs, ...place, isTombstone: false }
      // After a kill, TimerEntries leaves out what was delivered before.
      const isFinished = this.finished.has(this.#entered)
      const rolledMs = rolledSlotMs(message, 2 * DAY)
      if (!isFinished && !this.#slots.enter(message, this.nowMs, rolledMs)) break
      isDone = false
    }
    this.#slots.write()
    return isDone
  }

  #deliverAll(): boolean {
    const next = createDueMessage()
    let count = 0
    while (this.#slots.get(0, next) && next.dueMs <= this.nowMs) {
      if (next.second >= this.#slots.loadSecond) break
      count += 1
      if (this.finished.has(next.physicalOffset)) {
        this.#slots.drop()
        continue
      }
      const message = this.log[next.physicalOffset]!
      if (next.kind === DueKind.ROLL) this.log.push(message)
      else {
        if (this.nowMs < message.dueMs) this.earlyIds.push(message.id)
        this.delivered.set(message.id, (this.delivered.get(message.id) ?? 0) + 1)
      }
      this.finished.add(next.physicalOffset)
      this.#slots.take(0)
    }
    this.#slots.onWritten()
    return count > 0
  }
}

test('weeks pass, and each message comes once and at its time', () => {
  using folder = temporaryFolder()
  const random = new SeededRandom()
  const simulation = new Simulation(folder.path)
  const dues: number[] = []
  const send = (delayMs: number) => {
    simulation.send(dues.length, delayMs)
    dues.push(simulation.nowMs + delayMs)
  }
  const delays = [2 * SECOND, HOUR, DAY, 5 * DAY, 9 * DAY]
  for (let step = 0; step < STEPS; step += 1) {
    send(1 + random.below(random.pick(delays)))
    simulation.nowMs += 1 + random.below(random.pick([SECOND, 10 * SECOND, HOUR]))
    if (random.below(10) === 0) simulation.save()
    if (random.below(30) === 0) {
      // The broker ends while it delivers the messages of a second.
      for (let count = 0; count < 20; count += 1) send(1 + random.below(2 * SECOND))
      simulation.run()
      simulation.nowMs += SECOND
      simulation.run()
      simulation.restart(random.pick(['stop', 'kill']))
    }
    if (random.below(25) === 0) simulation.nowMs -= random.below(HOUR)
    if (random.below(100) === 0) {
      simulation.nowMs += random.below(20 * DAY)
      simulation.restart('kill')
    }
    simulation.run()
    // Nothing is late, and nothing comes twice.
    const wrong = dues.flatMap((dueMs, id) => {
      const count = simulation.delivered.get(id) ?? 0
      const isRight = count === 1 || (count === 0 && dueMs > simulation.nowMs)
      return isRight ? [] : [`message ${id} came ${count} times, due at ${dueMs}`]
    })
    expect(wrong, `seed ${random.seed}, step ${step}, now ${simulation.nowMs}`).toEqual([])
  }
  simulation.nowMs += 30 * DAY
  simulation.run()
  expect(simulation.delivered.size, `seed ${random.seed}`).toBe(dues.length)
  expect(simulation.earlyIds, `seed ${random.seed}`).toEqual([])
  expect(simulation.log.length, 'some were stored again').toBeGreaterThan(dues.length)
})

test('a stop right after several seconds were delivered leaves none of them', () => {
  using folder = temporaryFolder()
  const nowMs = 1_800_000_000_000
  const layout = storeLayout(folder.path)
  const timer = new TimerFiles({ files, layout }, { endOffset: 9, queueOffsetOf: () => undefined })
  const slots = new TimerSlots(timer, nowMs)
  for (const [physicalOffset, second] of [0, 2].entries()) {
    const slotMs = nowMs + second * SECOND
    const place = { physicalOffset, recordBytes: 1, realTopicHash: 0, isTombstone: false }
    slots.enter({ slotMs, dueMs: slotMs + 1, storedMs: nowMs, ...place }, nowMs)
  }
  expect(slots.load(nowMs, 50)).toBe(LoadStep.DONE)
  slots.take(0)
  slots.take(0)
  slots.onWritten()
  const { changeCount } = slots
  slots.settle()
  expect(slots.nextSecond).toBe(nowMs / SECOND + 3)
  expect(slots.changeCount, 'there is something to save').toBeGreaterThan(changeCount)
  timer.close()
})

test('a stop keeps a message whose copy a failed store has not written', () => {
  using folder = temporaryFolder()
  const nowMs = 1_800_000_000_000
  const layout = storeLayout(folder.path)
  const timer = new TimerFiles({ files, layout }, { endOffset: 9, queueOffsetOf: () => undefined })
  const slots = new TimerSlots(timer, nowMs)
  const place = { physicalOffset: 0, recordBytes: 1, realTopicHash: 0, isTombstone: false }
  slots.enter({ slotMs: nowMs, dueMs: nowMs + 1, storedMs: nowMs, ...place }, nowMs)
  slots.load(nowMs, 50)
  slots.take(0)
  slots.settle()
  expect(slots.waitingCount).toBe(1)
  timer.close()
})
