/**
 * Goal: the offset of a busy light queue enters the log once, when its consumer pauses.
 * Method: a second journal on a broker's store, whose seconds the test counts.
 */
import { expect, test } from 'vitest'
import { silentLogger as logger } from '../../../../engine/base/logger.ts'
import { KIB, MIB } from '../../../../engine/base/units.ts'
import { LIGHT_JOURNAL_TOPIC } from '../../../../engine/format/light-names.ts'
import { ConsumerOffsets } from '../../../../net/broker/offsets/consumer-offsets.ts'
import { LightJournal } from '../../../../net/broker/offsets/light-journal.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'
import { into, lightClient } from '../light/light-client.ts'
import { numbered, PopBroker } from '../pop/pop-broker.ts'

function journalOn(running: PopBroker, folder: string) {
  const store = running.broker.store
  const offsets = new ConsumerOffsets(folder, logger, undefined, store)
  const durability = { refusal: undefined, whenSettled: async () => true }
  const parts = { store, storeHost: Buffer.alloc(8), offsets, durability, logger }
  const journal = new LightJournal(parts, store.light!.streams)
  return {
    offsets,
    recordCount: () => store.maxQueueOffset(LIGHT_JOURNAL_TOPIC, 0),
    passSecond: () => {
      journal.everySecond()
      return journal.moveOffsets()
    },
  }
}

test('an offset is moved when its consumer pauses', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  using folder = temporaryFolder('moves')
  await (await lightClient(running)).tryBatch(Array.from({ length: 9 }, () => into('%LMQ%door')))
  const { offsets, recordCount, passSecond } = journalOn(running, folder.path)
  for (let offset = 1; offset <= 9; offset += 1) {
    offsets.commit('guards', '%LMQ%door', 0, offset, 'a consumer')
    await passSecond()
  }
  expect([recordCount(), offsets.light.recent.size]).toEqual([0, 1])
  await passSecond()
  await passSecond()
  expect([recordCount(), offsets.light.recent.size]).toEqual([1, 0])
  expect(offsets.get('guards', '%LMQ%door', 0)).toBe(9)
})

test('busy offsets add about 1 MiB to a save at most', async () => {
  // In one segment: a move that finds the next one missing leaves its offsets for the next second.
  const store = { segmentBytes: 16 * MIB }
  await using running = await PopBroker.start({ enableLmq: true, store })
  using folder = temporaryFolder('moves')
  const home = await lightClient(running)
  const names = numbered(2000, `%LMQ%${'x'.repeat(1000)}`)
  for (let at = 0; at < names.length; at += 500) {
    await home.tryBatch(names.slice(at, at + 500).map((name) => into(name)))
  }
  const { offsets, passSecond } = journalOn(running, folder.path)
  for (const name of names) offsets.commit('guards', name, 0, 1, 'a consumer')
  await passSecond()
  expect(offsets.encode().length / MIB).toBeCloseTo(1, 1)
  expect(names.filter((name) => offsets.get('guards', name, 0) !== 1)).toEqual([])
})

test('offsets that fill several segments are moved, each of them about once', async () => {
  const store = { segmentBytes: 64 * KIB }
  await using running = await PopBroker.start({ enableLmq: true, store })
  using folder = temporaryFolder('moves')
  const home = await lightClient(running)
  const names = numbered(1000, `%LMQ%${'x'.repeat(200)}`)
  for (let at = 0; at < names.length; at += 50) {
    await home.tryBatch(names.slice(at, at + 50).map((name) => into(name)))
  }
  const { offsets, passSecond } = journalOn(running, folder.path)
  for (const name of names) offsets.commit('guards', name, 0, 1, 'a consumer')
  const { log } = running.broker.store
  const startOffset = log.appendedOffset
  await until(async () => {
    await passSecond()
    expect(log.appendedOffset - startOffset).toBeLessThan(2 * names.join().length)
    return offsets.light.recent.size === 0
  })
  expect(names.filter((name) => offsets.get('guards', name, 0) !== 1)).toEqual([])
})
