/**
 * Goal: a full disk is reported with its numbers and damages nothing, and sends go on when there is
 * room again. A disk that is too small for all messages keeps the newest.
 * Method: real processes on a real file system of a few megabytes.
 */

import { rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { probe } from '../../helpers/problem-codes.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { segmentNames } from '../../helpers/segment-names.ts'
import { SmallDisk } from '../../helpers/small-disk.ts'
import { until } from '../../helpers/until.ts'

const DISK_MEGABYTES = 96
const FILLER_BYTES = 86 * 1024 * 1024
/** Leaves 30 MiB, which 210 messages fill. */
const LESS_FILLER_BYTES = 66 * 1024 * 1024
const WAIT = { timeout: 20_000 }
const FLOOR_BYTES = 1024 * 1024
const SETTINGS = [
  'mappedFileSizeCommitLog=1048576',
  'mappedFileSizeConsumeQueue=20000',
  'maxHashSlotNum=1000',
  'maxIndexNum=4000',
  `diskFreeBytesMin=${FLOOR_BYTES}`,
]
const WORDS = [
  '--namesrv-port',
  '0',
  '--broker-port',
  '0',
  '--health-port',
  '0',
  ...SETTINGS.flatMap((one) => ['--set', one]),
]
/** Used, free, limit and the oldest segment's age. */
const REFUSAL = new RegExp(
  [
    'code 14: service not available now: not enough free disk space',
    String.raw`: [\d.]+ MiB of 96\.0 MiB in use \(9\d%\)`,
    String.raw`(, [\d.]+ \w+ preallocated for the log)?, [\d.]+ MiB free`,
    String.raw`, writes stop above 90% in use \(diskSpaceWarningLevelRatio\)`,
    String.raw`; the oldest segment is \d+ minutes old \(STORE_SPACE_SHORT\)`,
  ].join(''),
)
/** Random bytes, which the client cannot compress. */
const BODY = new SeededRandom(1).bytes(150_000).toString('base64')

const disk = SmallDisk.mount(DISK_MEGABYTES)

describe.skipIf(disk === undefined)('a full disk (skipped where nothing may be mounted)', () => {
  const data = join(disk?.path ?? '', 'data')
  const filler = join(disk?.path ?? '', 'filler')
  let server: AgenaProcess
  beforeAll(() => writeFileSync(filler, Buffer.alloc(FILLER_BYTES, 1)))
  afterEach(() => server?.[Symbol.asyncDispose]())
  afterAll(() => disk?.[Symbol.dispose]())

  const start = (...settings: string[]): AgenaProcess => {
    const words = settings.flatMap((one) => ['--set', one])
    return new AgenaProcess(['standalone', '--data', data, ...WORDS, ...words])
  }
  const produce = async (
    count: number,
    topic = 'Full',
  ): Promise<{ exitCode: number | null; stderr: string }> => {
    const { namesrv = '' } = await server.ready()
    const words = ['produce', '-n', namesrv, '-t', topic]
    return callAgena(words, { input: `${BODY}\n`.repeat(count) })
  }
  const consume = async (count: number, topic = 'Full'): Promise<number> => {
    const { namesrv = '' } = await server.ready()
    const group = `readers-${Math.random().toString(36).slice(2)}`
    const words = ['consume', '-n', namesrv, '-t', topic, '-g', group, '--from', 'first', '--json']
    const { stdout } = await callAgena([...words, '--count', String(count)])
    return stdout.trim().split('\n').length
  }

  test('at the start is one clear line', async () => {
    const { exitCode, stdout, stderr } = await start('mappedFileSizeCommitLog=134217728').ended
    expect(exitCode).toBe(1)
    expect(stdout).toBe('')
    expect(stderr).toMatch(/^agena: .*ENOSPC.*\(STORE_DISK_FULL\)$/m)
  })

  test('while it runs refuses with the numbers, reads on, and takes more in time', async () => {
    server = start('cleanFileForciblyEnable=false')
    const { namesrv = '', health = '' } = await server.ready()
    const full = await produce(80)
    expect(full.exitCode).toBe(1)
    expect(full.stderr).toMatch(REFUSAL)
    const sent = Number(/sent (\d+) messages/.exec(full.stderr)?.[1])
    expect(sent).toBeGreaterThan(5)
    expect(await consume(sent)).toBe(sent)
    expect(freeBytes()).toBeGreaterThan(0)
    const verdict = await callAgena(['health', '-n', namesrv])
    expect(verdict.stdout).toMatch(/^unhealthy: .* rejects messages: .*\(STORE_SPACE_SHORT\)$/m)
    await expect.poll(() => probe(health, 'ready'), WAIT).toEqual([503, 'STORE_SPACE_SHORT'])
    await expect.poll(() => probe(health, 'ready?for=consumers'), WAIT).toEqual([200])
    expect(await probe(health, 'live')).toEqual([200])
    rmSync(filler)
    await produceUntilTaken()
    expect(await consume(sent + 1)).toBe(sent + 1)
    await expect.poll(() => probe(health, 'ready'), WAIT).toEqual([200])
    expect((await server.stop()).exitCode).toBe(0)
  })

  test('has left a store that opens cleanly', async () => {
    server = start('cleanFileForciblyEnable=false')
    await server.ready()
    expect(server.stderr).not.toMatch(/not clean/)
    expect(await consume(6)).toBe(6)
    expect((await server.stop()).exitCode).toBe(0)
  })

  const freeBytes = (): number => {
    const { bavail, bsize } = statfsSync(disk?.path ?? '')
    return bavail * bsize
  }

  test('keeps the newest where more comes than fits, and refuses nothing', async () => {
    writeFileSync(filler, Buffer.alloc(LESS_FILLER_BYTES, 1))
    server = start('deleteCommitLogFilesInterval=0', 'cleanFileForciblyEnable=true')
    for (let round = 0; round < 3; round += 1) {
      const { exitCode, stderr } = await produce(75)
      expect(stderr).not.toMatch(/failed/)
      expect(exitCode).toBe(0)
      expect(freeBytes()).toBeGreaterThanOrEqual(FLOOR_BYTES)
    }
    const names = segmentNames(join(data, 'commitlog')).map(Number)
    expect(names[0]).toBeGreaterThan(0)
    expect(names.length).toBeLessThan(30)
    expect(await consume(20)).toBe(20)
    expect((await server.stop()).exitCode).toBe(0)
  })

  test('that others have filled completely gets its queues built from the reserve', async () => {
    for (const path of [data, filler]) rmSync(path, { recursive: true })
    // So that nothing looks at the disk in time.
    server = start('cleanResourceInterval=3600000', 'diskFreeBytesMin=0')
    await server.ready()
    const before = await produce(1)
    expect(before.exitCode).toBe(0)
    expect(() => writeFileSync(filler, Buffer.alloc(2 * freeBytes(), 1))).toThrow('ENOSPC')
    const { exitCode } = await produce(1, 'Late')
    expect(exitCode).toBe(0)
    expect(await consume(1, 'Late')).toBe(1)
    rmSync(filler)
    await produceUntilTaken()
    expect(await consume(2)).toBe(2)
    expect(server.stderr).not.toMatch(/read-only/)
    expect((await server.stop()).exitCode).toBe(0)
  })

  /** The broker looks for room again twice a second. */
  function produceUntilTaken(): Promise<void> {
    return until(async () => (await produce(1)).exitCode === 0)
  }
})
