import { execFileSync } from 'node:child_process'
import { statSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { readAheadBytesOf } from '../../../engine/file/block-device.ts'
import { SlowDisk, whyNoSlowDisk } from '../../../scripts/slow-disk/slow-disk.ts'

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

  test.each([
    [2560, 2560],
    [undefined, 128],
  ])('has the read-ahead of its options, whatever its device had: %s', (readAheadKib, expected) => {
    using disk = new SlowDisk({ gibibytes: 1, readAheadKib })
    expect(readAheadBytesOf(statSync(disk.path, { bigint: true }).dev)).toBe(expected * KIB)
  })
})
