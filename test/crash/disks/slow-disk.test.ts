/** Goal: the disk on which benchmarks count reads, and tests stall flushes, does both. */
import { execFileSync } from 'node:child_process'
import { open, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { SlowDisk, stallFlushes, whyNoSlowDisk } from '../../../scripts/slow-disk/slow-disk.ts'

const MISSING = whyNoSlowDisk()

describe.skipIf(MISSING !== '')(`a disk with latency${MISSING}`, () => {
  test('counts the reads that reach it', async () => {
    using disk = new SlowDisk({ gibibytes: 1 })
    const path = join(disk.path, 'file')
    await writeFile(path, Buffer.alloc(MIB, 'x'), { flush: true })
    const { requests, bytes } = disk.reads()

    const words = [`if=${path}`, 'iflag=direct', 'bs=8K', 'count=10', 'status=none']
    expect(execFileSync('dd', words)).toEqual(Buffer.alloc(80 * KIB, 'x'))
    expect(disk.reads()).toEqual({ requests: requests + 10, bytes: bytes + 80 * KIB })
  })

  test('holds a flush until its stall ends', async () => {
    using disk = new SlowDisk({ gibibytes: 1 })
    await using file = await open(join(disk.path, 'file'), 'w')
    let flushed: Promise<void>
    {
      await using _stall = await stallFlushes(disk.path)
      await file.write('record')
      flushed = file.datasync()
      expect(await Promise.race([flushed, sleep(500, 'stalled')])).toBe('stalled')
    }
    await flushed
  })
})
