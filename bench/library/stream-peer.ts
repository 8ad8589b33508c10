/** Fills an empty folder with streams and is killed, or measures a row with such a folder. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { Stopwatch } from '../stopwatch.ts'
import { openEventStore } from './event-stores.ts'
import { EVENT_COUNT, IN_FLIGHT, load, measureRate, memoryMiB, readTask, report } from './peer.ts'

/** A prime, so that its multiples visit all streams, far from each other. */
const STRIDE = 15_485_863
const BODIES = Array.from({ length: 997 }, (_, index) => {
  const note = 'n'.repeat(index % 41)
  return Buffer.from(JSON.stringify({ type: 'Deposited', cents: index ** 2, note }))
})

const task = readTask()
const { streamCount, contender } = task
/** The number of all events so far tells the stream and the offset of the next. */
const countPath = `${task.directory}.count`
let count = existsSync(countPath) ? Number(readFileSync(countPath, 'utf8')) : 0
let readCount = Math.floor(Math.random() * streamCount)

const nameOf = (stream: number): string => `account-${streamCount + stream}`
const streamAt = (turn: number): number => ((turn % streamCount) * STRIDE) % streamCount

/** The next event of one stream after the other. */
function appendNext(): Promise<unknown> {
  const offset = Math.floor(count / streamCount)
  return store.append(nameOf(streamAt(count)), offset, BODIES[count % BODIES.length]!)
}

/**
 * In that order, a database would need minutes. It gets seven events of each stream in the order of
 * their keys, and then three more, which split its pages as random insertions do.
 */
function appendSorted(): Promise<unknown> {
  const [first, each] = count < 7 * streamCount ? [0, 7] : [7, 3]
  const turn = count - first * streamCount
  const body = BODIES[count % BODIES.length]!
  return store.append(nameOf(Math.floor(turn / each)), first + (turn % each), body)
}

async function appendSome(append = appendNext, end = Infinity): Promise<number> {
  let last: Promise<unknown> | undefined
  for (const stop = Math.min(end, count + IN_FLIGHT); count < stop; count += 1) last = append()
  assert.notEqual(await last, false)
  return IN_FLIGHT
}

async function readSome(streams = IN_FLIGHT): Promise<number> {
  let events = 0
  const take = (body: Buffer) => (events += Math.sign(body.length))
  for (const end = readCount + streams; readCount < end; readCount += 1) {
    const read = store.read(nameOf(streamAt(readCount)), take)
    if (read !== undefined) await read
  }
  assert(events >= streams * EVENT_COUNT, 'events are missing')
  return streams
}

const cpuBefore = process.cpuUsage()
await load(contender)
let [blockMs, tickMs, peakMiB] = [0, performance.now(), 0]
const ticks = setInterval(() => {
  blockMs = Math.max(blockMs, performance.now() - tickMs)
  tickMs = performance.now()
}, 1)
const opening = new Stopwatch()
const store = await openEventStore(task)
if (task.opens === true) {
  await readSome(1)
  const { user, system } = process.cpuUsage(cpuBefore)
  const opened = {
    'open and read one, ms': opening.wallMs,
    'with the import, CPU ms': (user + system) / 1000,
    'memory, MiB': memoryMiB(),
  }
  await setTimeout(2)
  report({ ...opened, 'longest block, ms': blockMs })
}
clearInterval(ticks)
if (count === 0) {
  const append = contender === 'Agena' || contender === 'portable' ? appendNext : appendSorted
  for (const end = EVENT_COUNT * streamCount; count < end; await appendSome(append, end)) {
    peakMiB = Math.max(peakMiB, memoryMiB())
  }
  writeFileSync(countPath, `${count}`)
  report({ 'peak memory, MiB': peakMiB })
  process.kill(process.pid, 'SIGKILL')
}
// Their events touch nearly every page of the files.
if (task.isWarm === true) await readSome(Math.ceil(streamCount / 4))
if (task.opens !== true) report(await measureRate(task.reads === true ? readSome : appendSome))
writeFileSync(countPath, `${count}`)
await store.close()
