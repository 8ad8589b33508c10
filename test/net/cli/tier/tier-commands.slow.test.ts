/**
 * Goal: `agena store tier` tells corruption from an outage and from a running writer.
 * Method: the tier of a small store, whose objects are changed before or during a command.
 */
import { cpSync, mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { endOf, objectsOf, pieceKey, tablesKey } from '../../../../engine/tier/manifest.ts'
import { fetchTier } from '../../../../net/cli/tier/fetch-tier.ts'
import { FolderStore } from '../../../../workers/tier/objects/folder-store.ts'
import { verifyTier } from '../../../../workers/tier/verify-tier.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { until } from '../../../helpers/until.ts'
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
  expect(written.checkedCount).toBeGreaterThanOrEqual(objectsOf(place.manifest()).size)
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
  for (const [target, words, said] of [
    [join(place.path, 'none'), ['--to', '0'], 'no whole segment'],
    [join(place.path, 'none'), ['--from', '60000', '--to', '30000'], 'no whole segment'],
    [join(place.tier, 'log'), [], 'inside the tier'],
  ] as const) {
    expect((await tier('fetch', place.tier, target, ...words)).stderr).toContain(said)
  }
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

test('fetch gets an earlier state, with what was deleted since', async () => {
  using place = tieredPlace()
  const options = { tierGraceMs: 3_600_000 }
  {
    await using store = await place.open(options)
    await store.appendBatch(numbered('T', 0, 70))
  }
  const { number } = place.manifest()
  const betweenMs = Date.now()
  await until(() => Date.now() > betweenMs + 20)
  {
    await using store = await place.open(options)
    await store.appendBatch(numbered('T', 70, 120))
    await store.trim({ before: 6 * SEGMENT_BYTES })
  }
  const { states, startOffset } = await json('list', place.tier, '--states')
  expect([states.length, startOffset]).toEqual([place.manifest().number, 6 * SEGMENT_BYTES])
  for (const [name, at] of [
    ['number', `${number}`],
    ['time', new Date(betweenMs + 1).toISOString()],
  ]) {
    await json('fetch', place.tier, join(place.path, name!), '--at', at!)
    await using earlier = await place.open({ tier: '' }, name)
    expect(await numbersOf(earlier.scan())).toEqual(numbers(0, 70))
  }
  expect((await tier('list', place.tier, '--at', '-1h')).stderr).toMatch(
    /oldest .* is 1, .*UNKNOWN/,
  )
})

test('a salvage names what is lost, and its store continues the tier', async () => {
  using place = tieredPlace()
  {
    await using store = await place.open({ tierGraceMs: 3_600_000 })
    await store.appendBatch(numbered('T', 0, 70))
    await store.upload()
    mkdirSync(join(place.root, 'config'), { recursive: true })
    writeFileSync(join(place.root, 'config/topics.json'), '{}')
    await store.appendBatch(numbered('T', 70, 71))
  }
  place.loseDisk()
  const { history, tail, decisions } = place.manifest()
  const keys = [pieceKey('log', history.segments[1]!), tablesKey('decisions', decisions!)]
  for (const key of keys) rmSync(join(place.tier, key))
  keys.push(pieceKey('tail', tail[1]!))
  writeFileSync(join(place.tier, keys[2]!), Buffer.alloc(tail[1]!.endOffset - tail[1]!.startOffset))
  await expect(place.open()).rejects.toThrow(/is missing: .*--salvage/)

  const { losses } = await json('fetch', place.tier, place.root, '--salvage')
  expect(losses).toEqual([
    { key: keys[0], effect: expect.stringMatching(/offsets 16384 to 32768, .* are lost/) },
    { key: keys[1], effect: expect.stringContaining('topics, groups and users are as of') },
    {
      key: keys[2],
      effect: expect.stringContaining(`the log ends at offset ${tail[0]!.endOffset};`),
    },
  ])
  {
    await using store = await place.open()
    await store.appendBatch(numbered('T', 70, 90))
    expect(await numbersOf(store.scan({ topic: 'T', to: 16 }))).toEqual(numbers(0, 16))
  }
  await using again = await place.open({}, 'again')
  expect(await numbersOf(again.scan({ topic: 'T', from: 32 }))).toEqual(numbers(32, 90))
  const kept = [...numbers(0, 16), ...numbers(32, 90)]
  for (const target of [{ topic: 'T' }, {}]) {
    expect(await numbersOf(again.scan(target))).toEqual(kept)
    expect(await numbersOf(again.scan({ ...target, reverse: true }))).toEqual(kept.toReversed())
    expect(await numbersOf(again.scan({ ...target, from: new Date(1) }))).toEqual(kept)
  }
  expect(again.tier).toMatchObject({ skippedCount: 16, problem: undefined })
  await json('verify', place.tier)

  const later = await tier('fetch', place.tier, join(place.path, 'later'), '--detach', '--salvage')
  expect(later.stdout).toMatch(/--to 16384 fetches those before.*from offset 32768 /s)
  await json('fetch', place.tier, join(place.path, 'before'), '--to', '16384')
  await using before = await place.open({ tier: '' }, 'before')
  expect(await numbersOf(before.scan())).toEqual(numbers(0, 16))
})
