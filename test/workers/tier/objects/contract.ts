/** The tests that every object store must pass. */
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { MIB } from '../../../../engine/base/units.ts'
import { parseStoreOptions } from '../../../../engine/store/store-options.ts'
import type {
  ObjectContent,
  ObjectStore,
  TierAccess,
} from '../../../../workers/tier/object-store.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'

export const UNAVAILABLE = { code: 'STORE_TIER_UNAVAILABLE' }
export const ODD_NAME = "a b+c%20&'(历史)"
export const ONE = Buffer.from('one')
export const TWO = Buffer.from('two')
/** Three parts, so that a buffer is reused. */
export const LARGE_BYTES = 17 * MIB + 3

export function accessTo(tier: string): TierAccess {
  return { ...parseStoreOptions({}), tier }
}

/** @param beforeEnd runs before the last bytes are read */
export function contentOf(bytes: Buffer, beforeEnd?: () => Promise<void>): ObjectContent {
  let position = 0
  return {
    sizeBytes: bytes.length,
    async read(target: Buffer): Promise<void> {
      if (position + target.length === bytes.length) await beforeEnd?.()
      position += bytes.copy(target, 0, position)
    },
  }
}

export async function listed(store: ObjectStore, folder: string): Promise<string[]> {
  const lines: string[] = []
  for await (const { key, sizeBytes } of store.list(folder)) lines.push(`${key} ${sizeBytes}`)
  return lines.toSorted()
}

/** @param open gives a new, empty store */
export function testContract(open: () => ObjectStore): void {
  testContent(open)
  testVersions(open)
  testInterruptions(open)
}

export function testContent(open: () => ObjectStore): void {
  test.each([0, 1000, LARGE_BYTES])('stores %i bytes, and returns their CRC', async (sizeBytes) => {
    const store = open()
    const random = new SeededRandom(1)
    for (const wrap of [contentOf, (bytes: Buffer): Buffer => bytes]) {
      const bytes = random.bytes(sizeBytes)
      expect(await store.put('log/0', wrap(bytes))).toBe(crc32(bytes))
      expect((await store.get('log/0'))?.bytes.equals(bytes)).toBe(true)
    }
  })

  test('reads a range into views of shared memory', async () => {
    const store = open()
    const bytes = new SeededRandom(1).bytes(MIB)
    await store.put('log/0', bytes)
    const memories = [5, 0, 300_001, 70_000].map(
      (size) => new Uint8Array(new SharedArrayBuffer(size + 2)),
    )
    const targets = memories.map((memory) => memory.subarray(1, -1))
    await store.read('log/0', 7, targets)
    expect(Buffer.concat(targets).equals(bytes.subarray(7, 370_013))).toBe(true)
    for (const memory of memories) expect([memory[0], memory.at(-1)]).toEqual([0, 0])
  })

  test.each([
    ['one', 2, 2, 'the end of one'],
    ['one', 3, 2, 'the end of one'],
    ['one', 0, MIB, 'the end of one'],
    ['log/0', 0, 2, 'log/0'],
  ])('takes a read beyond the end for corruption: %s at %i', async (key, position, size, what) => {
    const store = open()
    await store.put('one', ONE)
    await expect(store.read(key, position, [Buffer.alloc(size)])).rejects.toMatchObject({
      code: 'STORE_TIER_CORRUPT',
      message: `${what} of the tier is missing`,
    })
  })

  test('lists when an object was written', async () => {
    const store = open()
    const startMs = Date.now()
    await store.put('log/0', ONE)
    const times: number[] = []
    for await (const { modifiedMs } of store.list('log/')) times.push(modifiedMs)
    expect(times[0]).toBeGreaterThan(startMs - 2000)
    expect(times[0]).toBeLessThan(Date.now() + 2000)
  })

  test('lists and deletes the objects directly in a folder', async () => {
    const store = open()
    expect(await listed(store, 'log/')).toEqual([])
    for (const key of ['log/0', `log/${ODD_NAME}`, 'log/deep/1', 'logs']) await store.put(key, ONE)
    expect(await listed(store, 'log/')).toEqual(['log/0 3', `log/${ODD_NAME} 3`])
    expect(await listed(store, '')).toEqual(['logs 3'])
    for (const key of ['log/0', 'log/0', 'missing/0']) await store.delete(key)
    expect(await listed(store, 'log/')).toEqual([`log/${ODD_NAME} 3`])
  })
}

export function testVersions(open: () => ObjectStore): void {
  test('creates an object once, and confirms a repeated call', async () => {
    const store = open()
    expect(await store.create('manifests/1', ONE)).toBe(true)
    expect(await store.create('manifests/1', TWO)).toBe(false)
    expect(await store.create('manifests/1', ONE)).toBe(true)
    expect((await store.get('manifests/1'))?.bytes).toEqual(ONE)
  })

  test('replaces only the expected version', async () => {
    const store = open()
    await store.create('manifest', ONE)
    const first = (await store.versionOf('manifest'))!
    expect(await store.get('manifest')).toEqual({ bytes: ONE, version: first })
    const second = (await store.replace('manifest', TWO, first))!
    expect(await store.replace('manifest', ONE, first)).toBeUndefined()
    expect(await store.get('manifest')).toEqual({ bytes: TWO, version: second })
    expect(await store.versionOf('manifest')).toBe(second)
    await store.delete('manifest')
    expect(await store.replace('manifest', ONE, second)).toBeUndefined()
    expect(await store.get('manifest')).toBeUndefined()
    expect(await store.versionOf('manifest')).toBeUndefined()
  })

  test('lets exactly one of concurrent writers win', async () => {
    const store = open()
    for (let round = 0; round < 5; round += 1) {
      const key = `manifests/${round}`
      const writes = [0, 1, 2, 3].map((writer) => store.create(key, Buffer.of(writer)))
      const winners = (await Promise.all(writes)).flatMap((hasWon, writer) =>
        hasWon ? writer : [],
      )
      expect(Buffer.from(winners)).toEqual((await store.get(key))?.bytes)
    }
  })
}

function testInterruptions(open: () => ObjectStore): void {
  test('passes on an error of the content, keeps the old object, and leaves nothing', async () => {
    const store = open()
    await store.put('log/0', ONE)
    const error = new Error('unreadable')
    const content = contentOf(Buffer.alloc(LARGE_BYTES), () => Promise.reject(error))
    await expect(store.put('log/0', content)).rejects.toBe(error)
    expect(await listed(store, 'log/')).toEqual(['log/0 3'])
    await store.discardUnfinished('log/', (key) => expect.unreachable(key))
  })

  test('hides unfinished puts, and discards only the matching ones', async () => {
    const store = open()
    const content = (): ObjectContent =>
      contentOf(Buffer.alloc(LARGE_BYTES), async () => {
        expect(await listed(store, 'log/')).toEqual([])
        await store.discardUnfinished('gol/', () => true)
        await store.discardUnfinished('log/', (key) => key === 'log/0')
      })
    await expect(store.put('log/0', content())).rejects.toMatchObject(UNAVAILABLE)
    await store.put('log/1', content())
    expect(await listed(store, 'log/')).toEqual([`log/1 ${LARGE_BYTES}`])
  })

  test('close rejects a put that waits for its content, and later calls', async () => {
    const store = open()
    const stall = (): Promise<void> =>
      new Promise(() => {
        setImmediate(() => store.close())
      })
    const put = store.put('log/0', contentOf(Buffer.alloc(LARGE_BYTES), stall))
    await expect(put).rejects.toMatchObject(UNAVAILABLE)
    await expect(store.get('log/0')).rejects.toThrow('the tier is closed')
  })
}
