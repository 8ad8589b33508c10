/**
 * Goal: identities, streams, the shard ledger, rate limits and tiers of release 0.2.0 keep their
 * meaning, and streams get back the events that its replay skipped.
 * Method: this version opens test/fixtures/store-agena/0.2.0-streams.
 */

import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { type LogReader, type LogStore, openReader, openStore } from '../../../../workers/index.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { unlessGate } from '../../../helpers/rotation.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../../helpers/unpack-folder.ts'
import { RunningShards } from '../../cli/shards/running-shards.ts'
import { bodyOf, type Event, FIXTURE, LIBRARY, ORDERS, shardSettings } from './fixture.ts'

describe.each([...unlessGate('stopped'), 'killed'])('%s', (end) => {
  // After a kill, both wait for the end of the tier's lease.
  test.concurrent.each(['disk', 'tier'])(
    'a library has its streams, from its %s',
    async (source) => {
      using library = await unpackLibrary(end)
      const storeId = () => readJson(join(library.root, 'agena/identity.json')).storeId
      const before = storeId()
      if (source === 'tier') rmSync(library.root, { recursive: true })
      await using store = await library.open({ tier: join(library.root, '../tier') })
      await expectEvents(store, library.events)
      expect([store.position('mailer'), storeId(), library.errors]).toEqual([7, before, []])
    },
  )

  test.each(['disk', 'tier'])(
    'shards have messages and decisions, from their %s',
    async (source) => {
      using folder = temporaryFolder('released-shards')
      await unpackFolder(join(FIXTURE, `shards-${end}`), folder.path)
      if (source === 'tier') rmSync(join(folder.path, 'data'), { recursive: true })
      else {
        const { stderr } = await callAgena(['store', 'export', join(folder.path, 'data'), 'Orders'])
        expect(stderr).toMatch(/oldest messages of Orders .* are not exported/)
      }
      // The added shard has only what the ledger gives it.
      await using shards = await RunningShards.start(folder.path, 3, ...shardSettings(folder.path))
      const words = ['-t', 'Orders', '-g', 'new', '--from', 'first', '--count', `${ORDERS.length}`]
      const { stdout } = await callAgena(['consume', '-n', shards.namesrv, ...words])
      expect(stdout.trimEnd().split('\n').sort()).toEqual(ORDERS.toSorted())
      expect(await shards.admin('listUser', ...shards.at(2))).toContain('shop')
      expect(await shards.admin('listRateLimit', ...shards.at(2))).toMatch(/Orders.*54,?321/)
      expect(await shards.admin('topicList')).not.toContain('Gone')
    },
  )
})

// A backup has the ends of streams, but no table.
describe.each(['store', 'backup'])('a %s whose streams lack events', (kind) => {
  test('gets them back from the log', async () => {
    using library = await unpackLibrary('lost')
    if (kind === 'backup') library.removeTable()
    {
      await using reader = await openReader(library.root)
      await expectEvents(reader, library.events)
    }
    await using store = await library.open()
    await expectEvents(store, library.events)
    expect(library.errors).toEqual([])
  })

  test('keeps both events of a reused offset, and names the stream', async () => {
    using library = await unpackLibrary('reused')
    if (kind === 'backup') library.removeTable()
    const { events, errors } = library
    const places = events.map((event) => event.slice(0, 3).join())
    const reused = events.filter((_, at) => places.indexOf(places[at]!) < at)
    expect(reused).not.toEqual([])
    {
      await using store = await library.open()
      await expectEvents(store, events)
      for (const [topic, stream] of reused) {
        expect(errors.join('\n')).toContain(`the stream ${stream} of ${topic} `)
        const added = await store.append({ topic, stream, body: bodyOf(events.length) })
        events.push([topic, stream, added.streamOffset!, added.physicalOffset])
      }
      await store.trim({ before: reused[reused.length >> 1]![3] })
    }
    library.removeTable()
    await using store = await library.open()
    await expectEvents(store, events)
  })
})

async function unpackLibrary(name: string) {
  const folder = temporaryFolder('released-streams')
  await unpackFolder(join(FIXTURE, `library-${name}`), folder.path)
  const root = join(folder.path, 'store')
  const errors: string[] = []
  const logger = { ...silentLogger, error: (line: string) => errors.push(line) }
  return {
    root,
    errors,
    events: readJson(join(FIXTURE, `library-${name}/expected.json`)) as Event[],
    open: (options = {}) => openStore(root, { ...LIBRARY, logger, ...options }),
    removeTable: () => rmSync(join(root, 'agena/streams'), { recursive: true }),
    [Symbol.dispose]: () => folder[Symbol.dispose](),
  }
}

/** Each stream counts all its events in the order of the log, and has the untrimmed ones. */
async function expectEvents(source: LogStore | LogReader, events: readonly Event[]): Promise<void> {
  const { minOffset } = await source.range()
  const names = new Map(events.map(([topic, stream]) => [topic + stream, { topic, stream }]))
  for (const [key, name] of names) {
    const own = [...events.entries()].filter(([, [topic, stream]]) => topic + stream === key)
    const found: string[] = []
    for await (const one of source.scan(name)) found.push(`${one.streamOffset} ${String(one.body)}`)
    const kept = own.flatMap(([index, event], offset) =>
      event[3] < minOffset ? [] : [`${offset} ${bodyOf(index)}`],
    )
    expect(found, key).toEqual(kept)
    expect((await source.range(name)).maxOffset, key).toBe(own.length)
  }
}

function readJson(path: string) {
  return JSON.parse(readFileSync(path, 'utf8'))
}
