/**
 * Goal: the output of one tick leaves in one write and in order. No memory is reused or released
 * before the write that refers to it has finished.
 * Method: in place of the socket, a writable whose writes finish when the test says so.
 */
import type { Socket } from 'node:net'
import { Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { ConnectionOutput } from '../../../net/remoting/connection-output.ts'
import {
  type OutputRanges,
  type RangeSender,
  sendNoRanges,
} from '../../../net/remoting/output-ranges.ts'
import { OUTPUT_CHUNK_BYTES, SharedOutput } from '../../../net/remoting/shared-output.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

type Finish = (error?: Error | null) => void

/** Keeps each write unfinished until {@link finish}, and takes its bytes only then. */
class SlowSink extends Writable {
  readonly writes: Buffer[][] = []
  readonly #unfinished: { pieces: Buffer[]; callback: Finish }[] = []
  #taken = ''

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: Finish): void {
    this.#begin([chunk], callback)
  }

  override _writev(chunks: { chunk: Buffer }[], callback: Finish): void {
    const pieces = chunks.map(({ chunk }) => chunk)
    this.#begin(pieces, callback)
  }

  /** The bytes taken so far, and those of the unfinished writes. */
  get text(): string {
    const unfinished = this.#unfinished.flatMap(({ pieces }) => pieces)
    return this.#taken + Buffer.concat(unfinished).toString('latin1')
  }

  async finish(): Promise<void> {
    const write = this.#unfinished.shift()
    if (write !== undefined) this.#taken += Buffer.concat(write.pieces).toString('latin1')
    write?.callback()
    await nextTurn()
  }

  #begin(pieces: Buffer[], callback: Finish): void {
    this.writes.push(pieces)
    this.#unfinished.push({ pieces, callback })
  }
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

function open(
  earlyBytes = Number.POSITIVE_INFINITY,
  sendRanges: RangeSender = sendNoRanges,
  shared = new SharedOutput(),
): {
  sink: SlowSink
  shared: SharedOutput
  output: ConnectionOutput
  progress: number[]
} {
  const sink = new SlowSink()
  const progress: number[] = []
  const output = new ConnectionOutput(sink as unknown as Socket, shared, {
    sendRanges,
    earlyBytes,
    onProgress: () => progress.push(output.unsentBytes),
  })
  return { sink, shared, output, progress }
}

function build(output: ConnectionOutput, text: string, spareBytes = 0): void {
  const { buffer, at } = output.reserve(text.length + spareBytes)
  buffer.write(text, at, 'latin1')
  output.commit(text.length)
}

const large = (character: string): Buffer => Buffer.alloc(5000, character)

test('all output of a tick leaves in one write', async () => {
  const { sink, output } = open()
  for (const text of ['a', 'bc', 'def']) build(output, text, 100)
  expect(sink.writes).toHaveLength(0)
  await nextTurn()
  expect(sink.writes).toHaveLength(1)
  expect(sink.text).toBe('abcdef')
  expect(output.unsentBytes).toBe(6)
  await sink.finish()
  expect(output.unsentBytes).toBe(0)
})

test('answers given while connections are read leave when all have been read', async () => {
  const { sink, shared, output } = open()
  shared.isReading = true
  build(output, 'a')
  shared.isReading = false
  await new Promise<void>((resolve) => process.nextTick(resolve))
  expect(sink.writes).toHaveLength(0)
  build(output, 'b')
  await nextTurn()
  expect(sink.writes).toHaveLength(1)
  expect(sink.text).toBe('ab')
})

test('connections are flushed in the order of their first output', async () => {
  const shared = new SharedOutput()
  const flushed: string[] = []
  for (const name of ['consumer', 'sender']) shared.open({ flush: () => flushed.push(name) })
  await nextTurn()
  expect(flushed).toEqual(['consumer', 'sender'])
})

test('large output leaves before its tick ends, in order', async () => {
  const { sink, output } = open(10_000)
  const sizes = [4000, 4000, 4000, 100, 12_000, 50]
  const texts = sizes.map((size, index) => String(index).repeat(size))
  for (const [index, text] of texts.entries()) {
    if (index % 2 === 0) build(output, text)
    else output.append(Buffer.from(text))
  }
  expect(sink.text).toBe(texts.slice(0, 3).join(''))
  expect(output.unsentBytes).toBe(24_150)
  for (let count = 0; count < 4; count += 1) await sink.finish()
  expect(sink.text).toBe(texts.join(''))
  expect(output.unsentBytes).toBe(0)
})

test('slices go out uncopied, in order with the built frames', async () => {
  const { sink, output } = open()
  const slice = large('x')
  build(output, 'head')
  output.append(slice)
  output.append(Buffer.from('small'))
  build(output, 'tail')
  await nextTurn()
  expect(sink.writes).toHaveLength(1)
  expect(sink.writes[0]).toContain(slice)
  expect(sink.text).toBe(`head${slice.toString()}smalltail`)
})

test('a part is released when its write has finished, once', async () => {
  const { sink, output, progress } = open()
  const sent: string[] = []
  output.appendParts(log, partsOf([0, 5000]), 0, 1, () => sent.push('first'))
  await nextTurn()
  output.appendParts(log, partsOf([0, 5000]), 0, 1, () => sent.push('second'))
  await nextTurn()
  expect(sent).toEqual([])
  await sink.finish()
  expect(sent).toEqual(['first'])
  await sink.finish()
  expect(sent).toEqual(['first', 'second'])
  expect(progress).toEqual([5000, 0])
  output.release()
  expect(sent).toEqual(['first', 'second'])
})

test('a chunk is not built in again before its write has finished', async () => {
  const { sink, shared, output } = open()
  build(output, 'first')
  await nextTurn()
  build(output, 'other')
  await nextTurn()
  expect(sink.text).toBe('first')
  expect(shared.takeChunk().buffer).not.toBe(sink.writes[0]?.[0]?.buffer)
  await sink.finish()
  expect(sink.text).toBe('firstother')
})

test('a chunk comes back for reuse when its write has finished', async () => {
  const { sink, shared, output } = open()
  build(output, 'first')
  await nextTurn()
  const used = sink.writes[0]![0]!.buffer
  await sink.finish()
  expect(shared.takeChunk().buffer).toBe(used)
})

test('more than a chunk in one tick is still one write', async () => {
  const { sink, output } = open()
  const texts = Array.from({ length: 40 }, (_, index) => String(index % 10).repeat(1000))
  for (const text of texts) build(output, text)
  build(output, 'z'.repeat(3 * OUTPUT_CHUNK_BYTES))
  await nextTurn()
  expect(sink.writes).toHaveLength(1)
  expect(sink.text).toBe(texts.join('') + 'z'.repeat(3 * OUTPUT_CHUNK_BYTES))
})

test('a reservation that is not committed leaves nothing', async () => {
  const { sink, output } = open()
  output.reserve(10)
  build(output, 'a')
  output.reserve(2 * OUTPUT_CHUNK_BYTES)
  build(output, 'b')
  await nextTurn()
  expect(sink.text).toBe('ab')
})

test('more than was reserved cannot be committed', () => {
  const { output } = open()
  output.reserve(3)
  expect(() => output.commit(4)).toThrow('more was built than reserved')
})

test.each([1, 2, 3])('any mixture comes out in order (seed %i)', async (seed) => {
  const random = new SeededRandom(seed)
  const { sink, output } = open()
  let expected = ''
  for (let round = 0; round < 300; round += 1) {
    const text = random.pick(['a', 'b', 'c']).repeat(1 + random.below(3000))
    expected += text
    if (random.below(3) === 0) {
      output.append(Buffer.from(text))
    } else build(output, text, random.below(50))
    if (random.below(5) === 0) await nextTurn()
    if (random.below(5) === 0) await sink.finish()
  }
  await nextTurn()
  while (output.unsentBytes > 0) await sink.finish()
  expect(sink.text === expected, `seed ${seed}`).toBe(true)
})

/** Stands for a socket that takes as many bytes as `room` says. */
function takeSome(room: () => number, onTaken: (text: string) => void): RangeSender {
  return (_descriptor, ranges) => {
    const text = textOf(ranges).slice(0, room())
    onTaken(text)
    return text.length
  }
}

function textOf({ count, buffers, starts, lengths }: OutputRanges): string {
  let text = ''
  for (let index = 0; index < count; index += 1) {
    const start = starts[index]!
    text += buffers[index]!.toString('latin1', start, start + lengths[index]!)
  }
  return text
}

const log = Buffer.from('0123456789'.repeat(10_000))
const partsOf = (...parts: [number, number][]): { start: number; lengthBytes: number }[] =>
  parts.map(([start, lengthBytes]) => ({ start, lengthBytes }))

test('a write that the socket takes at once has finished when the tick ends', async () => {
  let taken = ''
  const all = takeSome(
    () => Number.POSITIVE_INFINITY,
    (text) => {
      taken += text
    },
  )
  const { sink, shared, output, progress } = open(undefined, all)
  const sent: string[] = []
  build(output, 'head')
  output.appendParts(log, partsOf([3, 4], [20, 30_000]), 0, 2, () => sent.push('parts'))
  build(output, 'tail')
  expect(sent).toEqual([])
  await nextTurn()
  expect(taken).toBe(`head3456${log.toString('latin1', 20, 30_020)}tail`)
  expect(sent).toEqual(['parts'])
  expect(progress).toEqual([0])
  expect(sink.writes).toHaveLength(0)
  // The shared memory is free again.
  expect([shared.reserve(1), shared.ranges.count]).toEqual([0, 0])
})

test('small parts that were not taken are copied together, large ones are not', async () => {
  const { sink, output } = open()
  let isSent = false
  build(output, 'head')
  const parts = partsOf([0, 10], [50, 10], [1000, 20_000], [80, 10], [90, 5])
  output.appendParts(log, parts, 0, parts.length, () => {
    isSent = true
  })
  await nextTurn()
  expect(sink.writes).toHaveLength(1)
  expect(sink.writes[0]!.map(({ length }) => length)).toEqual([24, 20_000, 15])
  expect(sink.writes[0]![1]!.buffer).toBe(log.buffer)
  expect(sink.writes[0]![0]!.buffer).not.toBe(log.buffer)
  const text = parts.map(({ start, lengthBytes: n }) => log.toString('latin1', start, start + n))
  expect(sink.text).toBe(`head${text.join('')}`)
  expect(isSent).toBe(false)
  await sink.finish()
  expect(isSent).toBe(true)
})

test('the socket is offered nothing while an earlier write is unfinished', async () => {
  let offers = 0
  const none = takeSome(
    () => 0,
    () => {
      offers += 1
    },
  )
  const { sink, output } = open(undefined, none)
  for (const text of ['a', 'b', 'c']) {
    build(output, text)
    await nextTurn()
  }
  expect(offers).toBe(1)
  for (let count = 0; count < 3; count += 1) await sink.finish()
  build(output, 'd')
  await nextTurn()
  expect(offers).toBe(2)
  expect(sink.text).toBe('abcd')
})

test('release gives parts back, sent or not, and later output goes nowhere', async () => {
  const { sink, output } = open()
  const released: string[] = []
  output.appendParts(log, partsOf([0, 10]), 0, 1, () => released.push('in flight'))
  await nextTurn()
  output.appendParts(log, partsOf([0, 10]), 0, 1, () => released.push('built'))
  sink.destroy()
  output.flush()
  output.release()
  expect(released).toEqual(['in flight', 'built'])
  build(output, 'late')
  output.append(large('z'))
  output.appendParts(log, partsOf([0, 10]), 0, 1, () => released.push('late'))
  expect(released).toEqual(['in flight', 'built', 'late'])
  expect(output.unsentBytes).toBe(0)
  await nextTurn()
  expect(sink.writes).toHaveLength(1)
})

test.each([4, 5, 6])(
  'however much the socket takes, all comes in order (seed %i)',
  async (seed) => {
    const random = new SeededRandom(seed)
    let room = 0
    let arrived = ''
    const some = takeSome(
      () => room,
      (text) => {
        arrived += text
      },
    )
    const { sink, output } = open(undefined, some)
    let expected = ''
    let lentCount = 0
    let returnedCount = 0
    let seen = 0
    const collect = (): void => {
      arrived += sink.text.slice(seen)
      seen = sink.text.length
    }
    for (let round = 0; round < 100; round += 1) {
      room = random.pick([0, random.below(5000), Number.POSITIVE_INFINITY])
      const built = random.pick(['x', 'y']).repeat(random.below(300))
      build(output, built)
      const parts = Array.from({ length: random.below(20) }, () => ({
        start: random.below(50_000),
        lengthBytes: random.pick([1, 60, 300, 1250]),
      }))
      expected += built
      if (random.below(10) === 0) parts.push({ start: random.below(100), lengthBytes: 20_000 })
      if (parts.length > 0) {
        lentCount += 1
        output.appendParts(log, parts, 0, parts.length, () => {
          returnedCount += 1
        })
      }
      for (const { start, lengthBytes: n } of parts)
        expected += log.toString('latin1', start, start + n)
      if (random.below(3) === 0) continue
      await nextTurn()
      collect()
      if (random.below(2) > 0) continue
      await sink.finish()
      collect()
    }
    await nextTurn()
    while (output.unsentBytes > 0) await sink.finish()
    collect()
    expect(arrived === expected, `seed ${seed}`).toBe(true)
    expect(returnedCount).toBe(lentCount)
  },
)

test('a reservation survives the output of another connection', async () => {
  const shared = new SharedOutput()
  const [first, second] = [open(undefined, undefined, shared), open(1, undefined, shared)]
  const { buffer, at } = first.output.reserve(100)
  buffer.write('mine', at)
  for (const text of ['other', 'again']) build(second.output, text)
  first.output.commit(4)
  build(second.output, 'later')
  await nextTurn()
  for (let count = 0; count < 2; count += 1) await second.sink.finish()
  expect([first.sink.text, second.sink.text]).toEqual(['mine', 'otheragainlater'])
})

test.each([7, 8, 9])('connections get only their own bytes, in order (seed %i)', async (seed) => {
  const random = new SeededRandom(seed)
  const shared = new SharedOutput()
  const connect = () => {
    const texts = { expected: '', arrived: '', seen: 0 }
    const collect = (text = '') => {
      texts.arrived += opened.sink.text.slice(texts.seen) + text
      texts.seen = opened.sink.text.length
    }
    const room = () => random.pick([0, random.below(5000), Number.POSITIVE_INFINITY])
    const opened = open(random.pick([undefined, 3000]), takeSome(room, collect), shared)
    return { ...opened, texts, collect }
  }
  const peers = Array.from({ length: 5 }, connect)
  for (let round = 0; round < 600; round += 1) {
    const index = random.below(peers.length)
    const { output, sink, texts } = peers[index]!
    const text = `<${round}>`.repeat(1 + random.below(random.pick([5, 400, 4000])))
    texts.expected += text
    if (random.below(4) === 0) output.append(Buffer.from(text))
    else build(output, text, random.below(300))
    if (random.below(40) === 0) {
      sink.destroy()
      output.release()
      peers[index] = connect()
    }
    if (random.below(8) === 0) await random.pick(peers).sink.finish()
  }
  for (const { output, sink, texts, collect } of peers) {
    while (output.unsentBytes > 0) await sink.finish()
    collect()
    expect(texts.arrived === texts.expected, `seed ${seed}`).toBe(true)
  }
  // No output has remained open.
  expect(shared.reserve(1)).toBe(0)
})

test('with copiesUnsent, a slice may change while its write is unfinished', async () => {
  const sink = new SlowSink()
  const output = new ConnectionOutput(sink as unknown as Socket, new SharedOutput(), {
    sendRanges: sendNoRanges,
    earlyBytes: Number.POSITIVE_INFINITY,
    copiesUnsent: true,
    onProgress: () => undefined,
  })
  const slice = large('a')
  output.append(slice)
  await nextTurn()
  slice.fill('b')
  expect(sink.text).toBe(large('a').toString())
})
