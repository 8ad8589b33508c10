/**
 * Goal: records that reput digests in one step get the same units and index entries as others.
 * Method: the same log is built twice, once without linear memory and so without digests.
 */

import { afterEach, expect, it, vi } from 'vitest'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { LinearRegions } from '../../../engine/file/linear-regions.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { parseHost } from '../../../engine/format/host.ts'
import { indexFileBytes } from '../../../engine/format/index-format.ts'
import { TRANSACTION_COMMIT_TYPE } from '../../../engine/format/sys-flag.ts'
import { RecordDigests } from '../../../engine/queue/record-digests.ts'
import { Reputter } from '../../../engine/queue/reput-step.ts'
import { LinearMemory } from '../../../engine/simd/linear-memory.ts'
import { MemoryDisk } from '../../helpers/memory-disk/memory-disk.ts'
import { isPortableRun } from '../../helpers/portable-run.ts'
import { useFakeTimers, useRealTimers } from '../../helpers/product-timers.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OPTIONS = {
  segmentBytes: 256 * 1024,
  consumeQueueFileBytes: 20 * 400,
  indexSlotCount: 50,
  indexEntryCount: 1500,
}
const MESSAGE_COUNT = 2000
/** Properties that count, and near misses of them. */
const LATE_PROPERTIES = ['TAGS', 'KEYS', 'UNIQ_KEY', 'DELAY'].flatMap((name) => [
  `${name}\u00012`,
  `${name}\u0001`,
  name,
  `${name}S\u00012`,
  `x\u0001${name}\u00012`,
])

afterEach(() => vi.restoreAllMocks())

/** Builds the same messages for the same seed, and returns all files and the time of the last. */
function buildAll(
  seed: number,
  disk: FileSystem = new MemoryDisk(),
  { root = '/store', memory }: { root?: string; memory?: LinearMemory } = {},
) {
  const random = new SeededRandom(seed)
  const store = new SteppedStore(disk, root, OPTIONS, memory && { memory })
  const pickQueue = () => ({
    topic: random.pick(['T', 'Orders', 'a-topic-with-a-long-name', 'Grüße', 'SCHEDULE_TOPIC_XXXX']),
    queueId: random.pick([0, 1, 2, 3, 3, 40]),
  })
  let queue = pickQueue()
  for (let count = 0; count < MESSAGE_COUNT; count += 1) {
    // The second half has long runs of one queue, in which few messages have a delay level.
    const isInRun = count > MESSAGE_COUNT / 2 && random.below(100) > 0
    if (!isInRun) queue = pickQueue()
    const hasProperties = !isInRun || random.below(20) === 0
    const properties = random.pick([
      '',
      'DELAY\u00013',
      'TAGS\u0001again\u0002KEYS\u0001',
      'x\u0002\u0002',
      // Names begin anywhere in the stretches that are searched at once.
      `${'p'.repeat(random.below(130))}\u0002${random.pick(LATE_PROPERTIES)}`,
    ])
    store.stage({
      ...queue,
      body: 'b'.repeat(random.below(300)),
      keys: random.pick([
        undefined,
        'k1',
        `key-${count}`,
        ' one  two ',
        'schlüssel',
        `订单${count} 😀 x`,
        '',
      ]),
      uniqueKey: random.pick([undefined, `7F0000010001${count}`]),
      tags: random.pick([undefined, 'TagA', 'TagB', 'täg', 'a tag', '已支付𝄞', '']),
      properties: hasProperties ? properties : '',
      sysFlag: random.pick([0, TRANSACTION_COMMIT_TYPE]),
      bornHost: random.pick([undefined, parseHost('[2001:db8::7]:1')]),
    })
    if (random.below(20) === 0) store.store.log.commitStaged()
    if (random.below(100) === 0) store.reput()
  }
  store.store.log.commitStaged()
  store.reput()
  const folders = ['consumequeue', 'index'].map((name) => `${root}/${name}`)
  const paths = folders.flatMap((folder) => filesBelow(disk, folder))
  const files = Object.fromEntries(
    paths.map((path, index) => {
      const fd = disk.open(path, 'read')
      const bytes = Buffer.alloc(disk.sizeBytes(fd))
      disk.read(fd, bytes, 0, bytes.length, 0)
      disk.close(fd)
      // The name of an index file is its time.
      const name = path.slice(root.length)
      return [name.startsWith('/index') ? `index ${index}` : name, bytes.toString('base64')]
    }),
  )
  return { files, reputTimestampMs: store.reputter.reputTimestampMs }
}

function filesBelow(disk: FileSystem, path: string): string[] {
  return disk.list(path).flatMap((name) => {
    const inside = `${path}/${name}`
    return /^\d{17,}$/.test(name) ? [inside] : filesBelow(disk, inside)
  })
}

it('digested records get the same units and index entries (seeded)', () => {
  useFakeTimers({ now: 1_700_000_000_000 })
  try {
    const { seed } = new SeededRandom()
    const read = vi.spyOn(RecordDigests.prototype, 'read')
    const runs = vi.spyOn(RecordDigests.prototype, 'units')
    const digested = buildAll(seed)
    expect(runs).toHaveBeenCalled()
    const counts = read.mock.results.map(({ value }) => value)
    expect(counts.reduce((sum, count) => sum + count, 0)).toBeGreaterThan(MESSAGE_COUNT * 0.9)
    vi.spyOn(LinearMemory, 'reserve').mockReturnValue(undefined)
    expect(digested, `seed ${seed}`).toEqual(buildAll(seed))
  } finally {
    useRealTimers()
  }
})

it.skipIf(isPortableRun)('an index file in linear memory gets the same entries (seeded)', () => {
  using folder = temporaryFolder()
  const fileBytes = indexFileBytes(OPTIONS.indexSlotCount, OPTIONS.indexEntryCount)
  const bytes = Reputter.MEMORY_BYTES + LinearRegions.memoryBytes(2, fileBytes)
  const memory = LinearMemory.reserve(bytes)!
  const regions = new LinearRegions(memory, 2, fileBytes)
  const plain = nodeFileSystem()
  const isIndex = (lengthBytes: number) => lengthBytes === fileBytes
  const disk: FileSystem = {
    ...plain,
    map: (fd, lengthBytes, position) =>
      isIndex(lengthBytes) ? regions.map(fd, lengthBytes) : plain.map(fd, lengthBytes, position),
  }
  useFakeTimers({ now: 1_700_000_000_000, toFake: ['Date'] })
  try {
    const { seed } = new SeededRandom()
    const added = vi.spyOn(RecordDigests.prototype, 'index')
    const built = buildAll(seed, disk, { root: folder.path, memory })
    expect(added.mock.results.some(({ value }) => value > 0)).toBe(true)
    vi.spyOn(LinearMemory, 'reserve').mockReturnValue(undefined)
    expect(built, `seed ${seed}`).toEqual(buildAll(seed))
  } finally {
    useRealTimers()
  }
})
