/** Goal: brokers and tools get the offsets in light queues, or learn that some are missing. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { MIB } from '../../../../engine/base/units.ts'
import { CorruptStreamFile } from '../../../../engine/stream/unit-files.ts'
import { ConsumerOffsetTable, LightQueuePage } from '../../../../net/protocol/consumer-offset.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { numbered, PopBroker } from '../pop/pop-broker.ts'
import { into, type LightClient, lightClient } from './light-client.ts'

/** A response has 15 MiB. */
const SELDOM = { interval: 2_000, timeout: 60_000 }

/** Sends one message to each name. Its own group has read it, and a light group has not. */
async function fill(home: LightClient, names: readonly string[], lightGroup: string) {
  for (let at = 0; at < names.length; at += 500) {
    const some = names.slice(at, at + 500)
    expect((await home.tryBatch(some.map((name) => into(name)))).code).toBe(0)
    await Promise.all(
      some.flatMap((name) => [home.commit(name, 1), home.commit(name, 0, lightGroup)]),
    )
  }
}

async function allOffsets(home: LightClient) {
  const { body } = await home.demand(RequestCode.GET_ALL_CONSUMER_OFFSET, {})
  const { offsetTable, lmqOffsetTable, lightTable } = decodeBody(ConsumerOffsetTable, body)
  return { bytes: body.length, offsetTable, lmqOffsetTable, recentCount: lightTable?.keys.length }
}

test('code 43 has all offsets that fit into a frame', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  const home = await lightClient(running)
  await fill(home, numbered(5100, '%LMQ%'), '%LMQ%device')
  const alone = await allOffsets(home)
  expect([alone.offsetTable.size, alone.lmqOffsetTable?.size]).toEqual([5100, 5100])
  await home.commit(home.topic, 7)
  const { offsetTable } = await allOffsets(home)
  const offsets = [home.topic, '%LMQ%5099'].map((topic) =>
    offsetTable.get(`${topic}@${home.group}`),
  )
  expect(offsets.map((queues) => queues?.get(0))).toEqual([7, 1])
})

test('the check of a retirement counts the offsets beyond that frame', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  const home = await lightClient(running)
  const long = `%LMQ%${'x'.repeat(1000)}`
  await fill(home, numbered(5500, long), long)
  await expect.poll(async () => (await allOffsets(home)).recentCount, SELDOM).toBe(0)
  const { bytes, lmqOffsetTable } = await allOffsets(home)
  expect(bytes).toBeLessThan(16 * MIB)
  expect(lmqOffsetTable?.size).toBeLessThan(5500)
  using folder = temporaryFolder('check')
  const file = join(folder.path, 'broker.conf')
  writeFileSync(file, '')
  const words = ['migrate', 'check', '--retire', '-c', file, '-b', running.address]
  expect((await callAgena(words)).stdout).toContain('%LMQ% has a lag of 5500 in %LMQ%')
  expect(running.log.join()).toContain('exceed one frame')
})

test('a listing does not continue across a rebuild', async () => {
  await using running = await PopBroker.start({ enableLmq: true })
  const home = await lightClient(running)
  await home.tryBatch(numbered(2100, '%LMQ%').map((name) => into(name)))
  const { body } = await home.demand(RequestCode.LIST_LIGHT_QUEUES, {})
  const { cursor = '' } = decodeBody(LightQueuePage, body)
  const next = async () => (await home.ask(RequestCode.LIST_LIGHT_QUEUES, { cursor })).code
  expect(await next()).toBe(ResponseCode.SUCCESS)
  const { streams } = running.broker.store.light!
  streams.rebuild(new CorruptStreamFile('units'))
  expect(await next()).toBe(ResponseCode.INVALID_PARAMETER)
})
