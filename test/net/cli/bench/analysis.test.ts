import { expect, test } from 'vitest'
import { bottlenecksOf, limitSharesOf, warningsOf } from '../../../../net/cli/bench/analysis.ts'
import { assertSpace, brokerSpace } from '../../../../net/cli/bench/host/disk-space.ts'
import { fileSystemOf } from '../../../../net/cli/bench/host/host-description.ts'
import { resultsOf, usageOf } from './sample-results.ts'

const GIB = 2 ** 30

test.each([
  [usageOf(0.5, 0.97), 'The load generator: a thread used 97 %', ['The load generator limited']],
  [usageOf(0.98, 0.4), 'CPU: a thread of the broker used 98 %', []],
  [usageOf(0.6, 0.3, { otherCores: 3 }), 'CPU: 3.9 of 4 cores', ['The host was noisy']],
  [usageOf(0.5, 0.2, { diskBytesPerSecond: 9e8 }), '90 % of its limit', []],
  [usageOf(0.5, 0.2), 'no resource was saturated', []],
  [usageOf(0, 0.2, { broker: undefined, otherCores: 1 }), 'The broker or the network', []],
])('bottleneck and warnings %#', (usage, text, warnings) => {
  const results = resultsOf([{ usage }])
  expect(bottlenecksOf(results)[0]?.text).toContain(text)
  expect(warningsOf(results)).toEqual(warnings.map((start) => expect.stringContaining(start)))
})

const IDLE = { usage: usageOf(0.5, 0.2) }
const BUSY_THREAD = { usage: usageOf(0.98, 0.4) }

test.each([
  ['--generators', { usage: usageOf(0.5, 0.97) }, {}],
  ['then shards', BUSY_THREAD, {}],
  ['Append in batches', BUSY_THREAD, { id: 'library' }],
  ['Stop the other programs', { usage: usageOf(0.6, 0.3, { otherCores: 3 }) }, {}],
  ['more cores', { usage: usageOf(0, 0.3, { broker: undefined, otherCores: 3 }) }, {}],
  ['more bandwidth', { usage: usageOf(0.5, 0.2, { diskBytesPerSecond: 9e8 }) }, {}],
  ['more IOPS', { ...IDLE, diskReads: { requestsPerMessage: 1, bytesPerMessage: 5000 } }, {}],
  ['faster fdatasync', IDLE, { isSynced: true }],
  ['several sends in flight', IDLE, { kind: 'serial' }],
] as const)('the remedy of a bottleneck names "%s"', (remedy, round, scenario) => {
  expect(bottlenecksOf(resultsOf([round], scenario))[0]?.remedy).toContain(remedy)
})

test.each([
  ['serial', 1500, 'Latency: 75 % of each send was its flush.', 'faster fdatasync'],
  ['serial', 125, 'Latency: 20 % of each send was its flush.', 'several sends in flight'],
  ['saturated', 1500, 'threads waited for fdatasync.', 'faster fdatasync'],
  ['saturated', 125, 'threads waited for each other.', 'more requests in flight'],
] as const)('a %s load whose flushes take %i µs', (kind, durationUs, cause, advice) => {
  const disk = { device: 'vdb', writeCount: 3 }
  const flushes = { durationUs, pauseUs: 500, messageCount: 4, disk }
  const [bottleneck] = bottlenecksOf(resultsOf([{ ...IDLE, flushes }], { kind, isSynced: true }))
  expect(bottleneck?.text).toContain(cause)
  expect(bottleneck?.text).toContain('3.0 writes to vdb for 4.0 messages, and 500 µs passed')
  expect(bottleneck?.remedy).toContain(advice)
})

test('warns of a rate that was not reached, and of rejections', () => {
  const rounds = [{ offeredPerSecond: 2000, ratePerSecond: 1000, rejectedCount: 7 }]
  expect(warningsOf(resultsOf(rounds, { kind: 'paced' }))).toEqual([
    '"send" fell to 1 k msg/s: its latency is that of a growing backlog.',
    'The broker rejected 7 sends of "send".',
  ])
})

test('a message at the edge of a short round is no backlog', () => {
  const rounds = [{ offeredPerSecond: 100, ratePerSecond: 90, elapsedMs: 100 }]
  expect(warningsOf(resultsOf(rounds, { kind: 'paced' }))).toEqual([])
})

test('warns of rounds that differ, also with one in flight and in the sweep', () => {
  const results = resultsOf([{ ratePerSecond: 600 }, { ratePerSecond: 1400 }], { kind: 'serial' })
  const sweep = { ratesPerSecond: [700, 1300], steps: [], p99LimitUs: 50_000, conditions: '' }
  expect(warningsOf({ ...results, sweep })).toEqual([
    'The rounds of "send" differ by ±40 %.',
    'The rounds of the sweep differ by ±30 %.',
  ])
})

test("each share is the broker's rate divided by the host's", () => {
  const results = resultsOf([{ logBytesPerSecond: 4e8 }], { kind: 'serial' })
  expect(limitSharesOf(results)).toMatchObject([
    { host: '954 MiB/s', reached: '381 MiB/s', share: 0.4 },
    { host: '40 k/s (25 µs)', reached: '10 k/s (100 µs)', share: 0.25 },
    { reached: '', share: undefined },
  ])
})

test('a run must not fill a broker to where it deletes messages', () => {
  const runtime = new Map([
    ['commitLogDirCapacity', 'Total : 1.0 TiB, Free : 224.0 GiB.'],
    ['commitLogDiskRatio', '0.8'],
  ])
  const space = brokerSpace('a:1', runtime)!
  expect(() => assertSpace(space, 49 * GIB)).not.toThrow()
  expect(() => assertSpace(space, 51 * GIB)).toThrow('51 GiB, but the broker a:1 has only 50 GiB')
  expect(brokerSpace('a:1', new Map())).toBeUndefined()
})

test('the file system is that of the innermost mount, without paths', () => {
  const mounts = 'a / overlay rw,lowerdir=/x/y 0 0\nb /mnt/my\\040disk xfs rw,noatime 0 0\n'
  expect(fileSystemOf('/mnt/my disk/data', mounts)).toBe('xfs (rw, noatime)')
  expect(fileSystemOf('/mnt/my disk2', mounts)).toBe('overlay (rw)')
})
