/**
 * Goal: a store changes hands between Apache RocketMQ and Agena again and again, killed amid sends
 * each time or with its oldest segments deleted, and nothing acknowledged is lost or moves.
 * It changes hands more often with `--long`, and also after ordinary stops.
 */

import { randomUUID } from 'node:crypto'
import { readdir, rm, utimes } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { isLong } from '../helpers/crash-lane.ts'
import { segmentNames } from '../helpers/segment-names.ts'
import type { Cluster, Side } from './cluster.ts'
import { KnownSends, readAll } from './known-sends.ts'
import { describeSide } from './lane.ts'
import { awaitRoute } from './routes.ts'
import { smallSegmentSettings, smallSegments } from './small-segments.ts'
import { Suite } from './suite.ts'

const TOPICS = ['Over-a', 'Over-b', 'Over-c'] as const
const QUEUE_COUNT = 2
const ACKNOWLEDGED_PER_LIFE = 400
const DELETED_SEGMENTS = 2
const LONG_AGO_MS = 30 * 24 * 60 * 60 * 1000
const TEST_TIMEOUT_MS = 600_000
/** The brokers that follow RocketMQ's, which creates the store. */
const SIDES: readonly Side[] = isLong
  ? ['agena', 'java', 'agena', 'agena', 'java', 'agena']
  : ['agena', 'java', 'agena']
const ENDS = isLong ? (['stop', 'kill'] as const) : (['kill'] as const)
const READERS: readonly Side[] = isLong ? ['agena', 'java'] : ['agena']

describeSide('agena', 'a store that changes hands', () => {
  const suite = new Suite('java', smallSegmentSettings)
  const sends = new KnownSends(TOPICS)

  test(
    'keeps what was acknowledged, killed amid sends each time',
    async () => expect(await changeHands(suite, sends, SIDES)).toEqual([]),
    TEST_TIMEOUT_MS,
  )

  test(
    'goes on where Apache RocketMQ has deleted the oldest segments',
    async () => {
      await suite.continueWith('agena')
      const before = await readTopics(suite)
      await suite.cluster.stop()
      const deleted = await deleteOldestSegments(suite)
      await suite.continueWith('java')
      const kept = await readTopics(suite)
      expect(kept.size).toBeGreaterThan(before.size / 2)
      expect(kept.size).toBeLessThan(before.size)
      for (const [place, body] of kept) expect(before.get(place)).toBe(body)
      for (const end of ENDS) {
        for (const side of READERS) {
          await suite.cluster[end]()
          await suite.continueWith(side)
          expect(await readTopics(suite), `${side} after a ${end}`).toEqual(kept)
        }
      }
      const left = await segmentsOf(suite)
      expect(left.filter((name) => deleted.includes(name))).toEqual([])
    },
    TEST_TIMEOUT_MS,
  )
})

describeSide('agena', 'a store whose log has folders of its own', () => {
  const disks = join(tmpdir(), `agena-disks-${randomUUID()}`)
  const folders = ['b', 'a'].map((disk) => join(disks, disk, 'commitlog'))
  const settings = { ...smallSegmentSettings, storePathCommitLog: folders.join(',') }
  const suite = new Suite('java', settings)
  afterAll(() => rm(disks, { recursive: true, force: true }))

  test(
    'has its segments in them in turn, whoever makes them, and keeps what was acknowledged',
    async () => {
      const sends = new KnownSends(TOPICS)
      const sides: readonly Side[] = isLong ? SIDES : ['agena', 'agena']
      expect(await changeHands(suite, sends, sides)).toEqual([])
      const [odd = [], even = []] = await Promise.all(folders.map(segmentNumbersIn))
      expect(even.length).toBeGreaterThan(3)
      expect(even.every((number) => number % 2 === 0)).toBe(true)
      expect(odd.every((number) => number % 2 === 1)).toBe(true)
      expect(await readdir(suite.cluster.dataDirectory)).not.toContain('commitlog')
    },
    TEST_TIMEOUT_MS,
  )
})

/** Which segments a folder has, counted from 0; ours has a folder among them. */
async function segmentNumbersIn(folder: string): Promise<number[]> {
  const names = (await readdir(folder)).filter((name) => /^\d+$/.test(name))
  return names.map((name) => Number(name) / smallSegments.mappedFileSizeCommitLog)
}

/**
 * Each side opens what the one before left when it was killed amid sends, Java's first.
 * @returns acknowledged messages that one of them did not find in their places
 */
async function changeHands(
  suite: Suite,
  sends: KnownSends,
  sides: readonly Side[],
): Promise<string[]> {
  const ends: Side[] = ['java']
  const lost: string[] = []
  for (const topic of TOPICS) await suite.createTopic(topic, QUEUE_COUNT)
  await awaitRoutes(suite.cluster)
  await killAmidSends(suite, sends)
  for (const side of sides) {
    await suite.continueWith(side)
    const found = await readTopics(suite)
    for (const [place, body] of sends.acknowledged) {
      if (found.get(place) !== body) lost.push(`${side} after ${ends.join(', ')}: ${place}`)
    }
    await killAmidSends(suite, sends)
    ends.push(side)
  }
  return lost
}

async function killAmidSends(suite: Suite, sends: KnownSends): Promise<void> {
  const { cluster } = suite
  await sends.sendUntil(cluster.nameServer, ACKNOWLEDGED_PER_LIFE, () => cluster.kill())
}

/** Everything there is, by its place. */
async function readTopics({ cluster }: Suite): Promise<ReadonlyMap<string, string>> {
  await awaitRoutes(cluster)
  return readAll(cluster.nameServer, TOPICS)
}

async function awaitRoutes(cluster: Cluster): Promise<void> {
  for (const topic of TOPICS) await awaitRoute(cluster.nameServer, topic, [cluster])
}

/** Makes the oldest segments look old and has Java's store delete what is; their names. */
async function deleteOldestSegments(suite: Suite): Promise<readonly string[]> {
  const { toolbox } = suite
  const { dataDirectory } = suite.cluster
  const oldest = (await segmentsOf(suite)).slice(0, DELETED_SEGMENTS)
  const longAgo = new Date(Date.now() - LONG_AGO_MS)
  for (const name of oldest) await utimes(join(dataDirectory, 'commitlog', name), longAgo, longAgo)
  const opened = await toolbox.openStore({ root: dataDirectory, settings: smallSegments })
  expect(opened.failure).toBeUndefined()
  await toolbox.cleanStore()
  await toolbox.closeStore()
  expect(await segmentsOf(suite)).not.toContain(oldest.at(-1))
  return oldest
}

async function segmentsOf(suite: Suite): Promise<readonly string[]> {
  return segmentNames(join(suite.cluster.dataDirectory, 'commitlog'))
}
