/** Goal: each change of a map reaches its file, its replica and the replica's file. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { silentLogger as logger } from '../../../../engine/base/logger.ts'
import { type MapFormat, objectFormat, SavedMap } from '../../../../net/broker/base/saved-map.ts'
import { int64, textMap } from '../../../../net/protocol/json-shape.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const WHOLE: MapFormat<number> = { shape: textMap(int64), pack: (map) => map, unpack: (map) => map }

test.each([
  ['as a whole', { format: WHOLE }],
  ['by entry', { format: objectFormat(int64) }],
  ['by entry, with short-lived keys', { format: objectFormat(int64), hasShortLivedKeys: true }],
])('saves and replicates each change of a map that is encoded %s', async (_name, parts) => {
  using folder = temporaryFolder('saved-map')
  const open = (name: string) => new SavedMap({ ...parts, path: join(folder.path, name), logger })
  const random = new SeededRandom()
  const expected = new Map<string, number>()
  const replica = open('replica.json')
  let master = open('master.json')
  for (let round = 0; round < 12; round += 1) {
    for (let step = 0; step < 4; step += 1) {
      const [key, entry] = [random.pick(['a', '7', '"订单"']), random.pick([round, undefined])]
      master.setEntry(key, entry)
      if (entry === undefined) expected.delete(key)
      else expected.set(key, entry)
    }
    const keys = master.journal.changesSince(replica.journal.version)
    const snapshot = master.snapshot(keys)
    replica.journal.adopt(master.journal.version, 0, () => replica.adopt(snapshot, keys))
    expect(await Promise.all([master.save(), replica.save()])).toEqual([true, true])
    for (const map of [master, replica, open('master.json'), open('replica.json')]) {
      expect(map.byKey).toEqual(expected)
    }
    if (round % 4 === 3) master = open('master.json')
  }
})

test('creates no file before the first change', async () => {
  using folder = temporaryFolder('saved-map')
  const map = new SavedMap({ path: join(folder.path, 'map.json'), format: WHOLE, logger })
  map.adopt(map.snapshot(undefined), undefined)
  expect([await map.save(), readdirSync(folder.path)]).toEqual([true, []])
})
