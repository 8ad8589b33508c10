/**
 * Goal: `agena store tier` tells corruption from an outage and from a running writer.
 * Method: the tier of a small store, whose objects are changed before or during a command.
 */
import { cpSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { endOf, keysOf, pieceKey, tablesKey } from '../../../../engine/tier/manifest.ts'
import { fetchTier } from '../../../../net/cli/tier/fetch-tier.ts'
import { FolderStore } from '../../../../workers/tier/objects/folder-store.ts'
import { verifyTier } from '../../../../workers/tier/verify-tier.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import {
  numbered,
  numbers,
  numbersOf,
  SEGMENT_BYTES,
  tieredPlace,
} from '../../../workers/tier/tiered-store.ts'

type Place = ReturnType<typeof tieredPlace>

const tier = (...words: string[]) => callAgena(['store', 'tier', ...words])
const json = async (...words: string[]) => JSON.parse((await tier(...words, '--json')).stdout)

async function fill(place: Place, from = 0, to = 70): Promise<void> {
  await using store = await place.open()
  await store.appendBatch(numbered('T', from, to))
  await store.upload()
}

test('list finds the only tier below a prefix, and names several', async () => {
  using place = tieredPlace()
  expect((await tier('list', place.path)).stderr).toMatch(/no tier.*TRANSFER_TIER_UNKNOWN/)
  await fill(place)
  expect(await json('list', place.path, '--queues')).toMatchObject({
    location: place.tier,
    endOffset: endOf(place.manifest()),
    segments: { length: 4 },
    queues: [{ topic: 'T', startOffset: 0 }],
  })
  expect((await tier('list', place.tier)).stdout).toContain(place.objects('log')[0])
  cpSync(place.tier, `${place.tier}2`, { recursive: true })
  expect((await tier('list', place.path)).stderr).toContain(`${place.tier}, ${place.tier}2`)
})

test('verify reports every faulty object', async () => {
  using place = tieredPlace()
  await fill(place)
  expect((await tier('verify', place.tier)).exitCode).toBe(0)
  const { history, tail, decisions } = place.manifest()
  const keyOf = (folder: 'log' | 'queues', at: number) => pieceKey(folder, history.segments[at]!)
  const flips = [
    [keyOf('log', 0), 500],
    [keyOf('queues', 0), 5],
    [keyOf('queues', 1), history.segments[1]!.unitBytes + 20],
    [pieceKey('tail', tail[0]!), 500],
    [tablesKey('decisions', decisions!), 12],
  ] as const
  for (const [key, at] of flips) {
    const bytes = readFileSync(join(place.tier, key))
    writeFileSync(join(place.tier, key), bytes.with(at, ~bytes[at]!))
  }
  rmSync(join(place.tier, keyOf('log', 1)))
  truncateSync(join(place.tier, keyOf('log', 2)), SEGMENT_BYTES + 1)
  const { exitCode, stdout } = await tier('verify', place.tier)
  const corrupt = flips.map(([key]) => `${key}: corrupt`)
  const others = [`${keyOf('log', 1)}: missing`, `${keyOf('log', 2)}: wrong size`, 'DAMAGED']
  expect(stdout.trim().split('\n').slice(1).sort()).toEqual([...corrupt, ...others].sort())
  expect(exitCode).toBe(1)
  expect((await tier('fetch', place.tier, join(place.path, 'new'))).stderr).toContain(
    'STORE_TIER_CORRUPT',
  )
})

test('verify takes neither a running writer nor an outage for corruption', async () => {
  using place = tieredPlace()
  await fill(place)
  const verifyAcross = (event: () => unknown) => {
    const objects = new FolderStore(place.tier)
    vi.spyOn(objects, 'read').mockImplementationOnce(async (...values) => {
      await event()
      return objects.read(...values)
    })
    return verifyTier(objects)
  }
  const written = await verifyAcross(() => fill(place, 70, 120))
  expect(written).toMatchObject({ faults: [], skippedCount: 0, failure: undefined })
  expect(written.checkedCount).toBeGreaterThanOrEqual(keysOf(place.manifest()).size - 1)
  expect(await verifyAcross(place.unmount)).toMatchObject({
    faults: [],
    failure: { code: 'STORE_TIER_UNAVAILABLE' },
  })
})

test('fetch makes a detached store, or one that continues the tier', async () => {
  using place = tieredPlace()
  await fill(place)
  const stale = place.manifest()
  const betweenMs = Date.now()
  await fill(place, 70, 120)
  const fetch = (name: string, ...words: string[]) =>
    json('fetch', place.tier, join(place.path, name), ...words)
  expect(await fetch('offset', '--from', '20000')).toMatchObject({ startOffset: SEGMENT_BYTES })
  expect(await fetch('time', '--from', new Date(betweenMs).toISOString())).toMatchObject({
    startOffset: 4 * SEGMENT_BYTES,
    isDetached: true,
  })
  await fetch('all', '--detach')
  await using detached = await place.open({ tier: '' }, 'all')
  expect(await numbersOf(detached.scan())).toEqual(numbers(0, 120))

  expect((await tier('fetch', place.tier, place.root)).stderr).toContain('a store in')
  place.loseDisk()
  const found = { location: place.tier, objects: new FolderStore(place.tier), manifest: stale }
  await fetchTier({ ...found, download: (_, task) => task(() => undefined) }, place.root, {})
  expect((await callAgena(['store', 'import', place.root])).stderr).toContain(
    'TRANSFER_STORE_TIERED',
  )
  await using continued = await place.open()
  expect(await numbersOf(continued.scan())).toEqual(numbers(0, 120))
})
