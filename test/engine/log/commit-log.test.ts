/** The appender on a simulated disk that counts writes and fails when told to. */
import { describe, expect, it, vi } from 'vitest'
import type { StoreError } from '../../../engine/base/errors.ts'
import { createRecordSource, type RecordSource } from '../../../engine/format/record-encoder.ts'
import { BLANK_RECORD_BYTES } from '../../../engine/format/record-format.ts'
import { AppendOutcome } from '../../../engine/log/append-outcome.ts'
import { CommitLog, type CommitLogListener } from '../../../engine/log/commit-log.ts'
import { LogScanner, ScanStep } from '../../../engine/log/log-scanner.ts'
import { LogSegment } from '../../../engine/log/log-segment.ts'
import { LogSegments } from '../../../engine/log/log-segments.ts'
import { QueueTail } from '../../../engine/log/queue-tail.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'

const SEGMENT_BYTES = 64 * 1024
const PAGE = 4096
const HOST = Buffer.from([127, 0, 0, 1, 0, 0, 0, 1])

class CountingDisk extends MemoryDisk {
  readonly writes: { position: number; lengthBytes: number }[] = []
  failWith: string | undefined
  shortenTo = Number.MAX_SAFE_INTEGER
  /** The disk is full behind this position. */
  failAfterBytes = Number.MAX_SAFE_INTEGER

  override write(
    fd: number,
    source: Buffer,
    start: number,
    lengthBytes: number,
    position: number,
  ): number {
    if (this.failWith !== undefined) {
      throw Object.assign(new Error(this.failWith), { code: this.failWith })
    }
    if (position >= this.failAfterBytes) {
      throw Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' })
    }
    this.writes.push({ position, lengthBytes })
    return super.write(fd, source, start, Math.min(lengthBytes, this.shortenTo), position)
  }
}

class Heard implements CommitLogListener {
  written: number[] = []
  rolledBack: { from: number; error: StoreError }[] = []
  wanted: number[] = []
  turns = 0

  onWritten(offset: number): void {
    this.written.push(offset)
  }

  onRolledBack(from: number, error: StoreError): void {
    this.rolledBack.push({ from, error })
  }

  onSegmentWanted(startOffset: number): void {
    this.wanted.push(startOffset)
  }

  onFirstStaged(): void {
    this.turns += 1
  }
}

function makeSegment(disk: MemoryDisk, startOffset: number): LogSegment {
  disk.makeDirectory('/log')
  const path = `/log/${String(startOffset).padStart(20, '0')}`
  const fd = disk.open(path, 'create')
  disk.setLength(fd, SEGMENT_BYTES)
  disk.close(fd)
  return new LogSegment(disk, { startOffset, sizeBytes: SEGMENT_BYTES, path })
}

function setUp(messageBytesMax = 32 * 1024) {
  const disk = new CountingDisk()
  const segment = makeSegment(disk, 0)
  const segments = new LogSegments(SEGMENT_BYTES)
  segments.push(segment)
  const heard = new Heard()
  const log = new CommitLog(disk, { segments, segment, endOffset: 0 }, { messageBytesMax }, heard)
  return { disk, log, heard, tail: new QueueTail('T', 0, 0) }
}

function message(bodyBytes: number, fill = 'x'): RecordSource {
  const source = createRecordSource()
  source.topic = Buffer.from('T')
  source.topicEnd = 1
  source.bornHost = HOST
  source.storeHost = HOST
  source.body = Buffer.alloc(bodyBytes, fill)
  source.bodyEnd = bodyBytes
  return source
}

function scan(disk: MemoryDisk, until: number): string[] {
  const location = { directory: '/log', segmentBytes: SEGMENT_BYTES }
  const scanner = new LogScanner(disk, location, { checkCrc: true })
  const found: string[] = []
  for (let offset = 0; offset < until;) {
    const step = scanner.at(offset, until)
    if (step === ScanStep.SEGMENT_END) {
      offset = scanner.segmentEnd(offset)
      continue
    }
    if (step === ScanStep.END) break
    expect(step).toBe(ScanStep.RECORD)
    found.push(`${offset}:${scanner.view.queueOffset}`)
    offset += scanner.view.totalBytes
  }
  scanner.close()
  return found
}

describe('the write of one tick', () => {
  it('is a single one, filled with zeros to the next page', () => {
    const { disk, log, heard, tail } = setUp()
    for (let count = 0; count < 10; count += 1) {
      expect(log.append(message(100), tail)).toBe(AppendOutcome.APPENDED)
    }
    expect(heard.turns).toBe(1)
    expect(disk.writes).toEqual([])
    expect(log.commitStaged()).toBe(true)
    expect(disk.writes).toEqual([{ position: 0, lengthBytes: PAGE }])
    expect(heard.written).toEqual([log.writtenOffset])
    expect(tail.nextQueueOffset).toBe(10)
    expect(scan(disk, log.writtenOffset)).toHaveLength(10)
  })

  it('continues where the last one ended, and overwrites only its zeros', () => {
    const { disk, log, tail } = setUp()
    log.append(message(100), tail)
    log.commitStaged()
    const end = log.writtenOffset
    log.append(message(PAGE), tail)
    log.commitStaged()
    expect(disk.writes[1]?.position).toBe(end)
    expect(scan(disk, log.writtenOffset)).toEqual(['0:0', `${end}:1`])
  })

  it('continues after a short write', () => {
    const { disk, log, tail } = setUp()
    disk.shortenTo = 1000
    log.append(message(3000), tail)
    expect(log.commitStaged()).toBe(true)
    expect(disk.writes.length).toBeGreaterThan(1)
    expect(scan(disk, log.writtenOffset)).toEqual(['0:0'])
  })

  it('happens early when the staging buffer is full', () => {
    const { disk, log, tail } = setUp()
    const body = 30 * 1024
    expect(log.append(message(body), tail)).toBe(AppendOutcome.APPENDED)
    expect(log.append(message(body), tail)).toBe(AppendOutcome.APPENDED)
    log.commitStaged()
    expect(log.commitStaged()).toBe(true)
    expect(scan(disk, log.writtenOffset)).toHaveLength(2)
  })
})

describe('a failed write', () => {
  it('removes all messages of the tick, and tells the listener their offset', () => {
    const { disk, log, heard, tail } = setUp()
    const other = new QueueTail('T', 1, 7)
    log.append(message(100), tail)
    log.commitStaged()
    const before = log.writtenOffset
    disk.failWith = 'EIO'
    log.append(message(100), tail)
    log.append(message(100), other)
    log.append(message(100), tail)
    expect(log.commitStaged()).toBe(false)
    expect([tail.nextQueueOffset, other.nextQueueOffset]).toEqual([1, 7])
    expect(log.appendedOffset).toBe(before)
    expect(heard.rolledBack.map(({ from }) => from)).toEqual([before])
    expect(heard.rolledBack[0]?.error.code).toBe('STORE_IO_FAILED')
  })

  it("makes the log read-only, because the file's content is unknown", () => {
    const { disk, log, tail } = setUp()
    disk.failWith = 'EIO'
    log.append(message(10), tail)
    log.commitStaged()
    disk.failWith = undefined
    expect(log.append(message(10), tail)).toBe(AppendOutcome.READ_ONLY)
    expect(log.refusal?.code).toBe('STORE_IO_FAILED')
  })

  it('because of a full disk is repeated at the same offset', () => {
    const { disk, log, tail } = setUp()
    disk.failWith = 'ENOSPC'
    log.append(message(10), tail)
    expect(log.commitStaged()).toBe(false)
    expect(log.obstacle?.code).toBe('STORE_DISK_FULL')
    disk.failWith = undefined
    expect(log.append(message(10), tail)).toBe(AppendOutcome.APPENDED)
    expect(log.commitStaged()).toBe(true)
    expect(log.obstacle).toBeUndefined()
    expect(scan(disk, log.writtenOffset)).toEqual(['0:0'])
  })
})

describe('a write that fails half-way', () => {
  /** Makes a write fail after some complete records are in the file. */
  function failHalfWay(): ReturnType<typeof setUp> & { appendHalfPage: () => void } {
    const parts = setUp()
    const { disk, log, tail } = parts
    // Records start at page borders, so the rest of a failed write may adjoin the next one.
    const body = PAGE / 2 - recordOverhead()
    const appendHalfPage = () => {
      expect(log.append(message(body), tail)).toBe(AppendOutcome.APPENDED)
    }
    for (let count = 0; count < 8; count += 1) appendHalfPage()
    disk.shortenTo = 3 * PAGE
    disk.failAfterBytes = 3 * PAGE
    expect(log.commitStaged()).toBe(false)
    disk.shortenTo = Number.MAX_SAFE_INTEGER
    disk.failAfterBytes = Number.MAX_SAFE_INTEGER
    return { ...parts, appendHalfPage }
  }

  it('leaves no records for the next start', () => {
    const { disk, log } = failHalfWay()
    expect(log.obstacle?.code).toBe('STORE_DISK_FULL')
    expect(disk.writes.length).toBeGreaterThan(0)
    expect(scan(disk, SEGMENT_BYTES)).toEqual([])
  })

  it('and cannot be erased is overwritten by the next write', () => {
    const zero = vi.spyOn(MemoryDisk.prototype, 'zero').mockImplementationOnce(() => {
      throw new Error('not now')
    })
    const { disk, log, appendHalfPage } = failHalfWay()
    expect(zero).toHaveBeenCalledTimes(1)
    zero.mockRestore()
    expect(scan(disk, SEGMENT_BYTES)).toHaveLength(6)
    for (let count = 0; count < 2; count += 1) {
      appendHalfPage()
      expect(log.commitStaged()).toBe(true)
    }
    expect(log.writtenOffset).toBe(PAGE)
    expect(scan(disk, SEGMENT_BYTES)).toEqual(['0:0', `${PAGE / 2}:1`])
  })
})

/** Size of a record without its body. */
function recordOverhead(): number {
  const { log, tail } = setUp()
  log.append(message(0), tail)
  return log.lastRecordBytes
}

describe('the end of a segment', () => {
  it('is marked with a blank record, and readers continue in the next segment', () => {
    const { disk, log, heard, tail } = setUp()
    log.offerSegment(makeSegment(disk, SEGMENT_BYTES))
    const sizes = [30_000, 30_000, 10_000]
    for (const size of sizes) expect(log.append(message(size), tail)).toBe(AppendOutcome.APPENDED)
    log.commitStaged()
    expect(heard.wanted).toEqual([2 * SEGMENT_BYTES])
    const found = scan(disk, log.writtenOffset)
    expect(found).toHaveLength(3)
    expect(found[2]).toBe(`${SEGMENT_BYTES}:2`)
    expect(heard.written).toContain(SEGMENT_BYTES)
    expect(heard.written.every((offset) => offset % SEGMENT_BYTES < SEGMENT_BYTES - 100)).toBe(true)
  })

  it.each([0, 1])(
    'leaves room for the blank record: %i bytes too many go to the next segment',
    (tooMany) => {
      const { disk, log, tail } = setUp(SEGMENT_BYTES)
      log.offerSegment(makeSegment(disk, SEGMENT_BYTES))
      log.append(message(0), tail)
      const overhead = log.lastRecordBytes
      const room = SEGMENT_BYTES - overhead - BLANK_RECORD_BYTES
      log.append(message(room - overhead + tooMany), tail)
      expect(log.lastPhysicalOffset).toBe(tooMany === 0 ? overhead : SEGMENT_BYTES)
      log.commitStaged()
      expect(scan(disk, log.writtenOffset)).toHaveLength(2)
    },
  )

  it('refuses messages until the next segment is ready', () => {
    const { disk, log, tail } = setUp()
    log.append(message(30_000), tail)
    log.append(message(30_000), tail)
    expect(log.append(message(30_000), tail)).toBe(AppendOutcome.NOT_READY)
    expect(tail.nextQueueOffset).toBe(2)
    log.offerSegment(makeSegment(disk, SEGMENT_BYTES))
    expect(log.append(message(30_000), tail)).toBe(AppendOutcome.APPENDED)
  })
})

describe('limits', () => {
  it('refuse messages that do not fit into a segment', () => {
    const { log, tail } = setUp(2 * SEGMENT_BYTES)
    expect(log.append(message(SEGMENT_BYTES), tail)).toBe(AppendOutcome.SEGMENT_TOO_SMALL)
    expect([log.appendedOffset, tail.nextQueueOffset]).toEqual([0, 0])
  })

  it('refuse messages that do not fit into a record, and leave the log unchanged', () => {
    const { log, tail } = setUp(1000)
    expect(log.append(message(1001), tail)).toBe(AppendOutcome.MESSAGE_TOO_LARGE)
    const wide = message(1)
    wide.topic = Buffer.alloc(40_000, 't')
    wide.topicEnd = 40_000
    expect(log.append(wide, tail)).toBe(AppendOutcome.TOPIC_TOO_LONG)
    const rich = message(1)
    rich.properties = Buffer.alloc(40_000, 'p')
    rich.propertiesEnd = 40_000
    expect(log.append(rich, tail)).toBe(AppendOutcome.PROPERTIES_TOO_LONG)
    expect(log.appendedOffset).toBe(0)
    expect(tail.nextQueueOffset).toBe(0)
  })
})
