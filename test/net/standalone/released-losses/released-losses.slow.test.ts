/**
 * Goal: numbered manifests, recorded subscriptions, reused offsets, salvaged segments and group
 * routing of earlier releases keep their meaning.
 * Method: this version opens test/fixtures/store-agena/VERSION-losses.
 */

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { GroupList } from '../../../../net/protocol/connections.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { unlessGate } from '../../../helpers/rotation.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../../helpers/unpack-folder.ts'
import {
  BOOKS,
  BOOKS_OFFSET,
  fixtureOf,
  KEPT_COUNT,
  LOST_COUNT,
  ORDERS,
  ROUTINGS,
  SALVAGED_SCANS,
  startBroker,
} from './fixture.ts'

async function consume(namesrv: string, topic: string, count: number): Promise<string[]> {
  const words = ['-t', topic, '-g', 'new', '--from', 'first', '--count', `${count}`]
  const { stdout } = await callAgena(['consume', '-n', namesrv, ...words])
  return stdout.trimEnd().split('\n').sort()
}

describe.each([
  ['stopped', 'disk'],
  ...unlessGate(['stopped', 'tier'], ['killed', 'disk']),
  ['killed', 'tier'],
])('a %s broker, from its %s', (end, source) => {
  async function start(version: string, folder: string) {
    await unpackFolder(join(fixtureOf(version), end), folder)
    if (source === 'tier') rmSync(join(folder, 'data'), { recursive: true })
    return startBroker(folder)
  }

  test.each(['0.3.0', '0.4.0'])('knows the messages, readers and loss of %s', async (version) => {
    using folder = temporaryFolder('released-losses')
    await using running = await start(version, folder.path)
    await using member = new RawMember(running.brokers[0]!, 'one')

    const readers = await member.ask(RequestCode.QUERY_TOPIC_CONSUME_BY_WHO, { topic: 'Orders' })
    expect(decodeBody(GroupList, readers.body).groupList).toEqual(['books'])
    const committed = await member.ask(RequestCode.QUERY_CONSUMER_OFFSET, BOOKS)
    expect(committed.extFields.get('offset')).toBe(`${BOOKS_OFFSET}`)

    const stale = pullFields('Orders', { ...BOOKS, queueOffset: KEPT_COUNT + LOST_COUNT })
    const { code, extFields } = await member.ask(RequestCode.PULL_MESSAGE, stale)
    expect(code).toBe(ResponseCode.PULL_OFFSET_MOVED)
    expect(extFields.get('nextBeginOffset')).toBe(`${KEPT_COUNT}`)

    expect(await consume(running.namesrv, 'Orders', ORDERS.length)).toEqual(ORDERS.toSorted())
  })

  test('knows the salvaged segment and the group routing of 0.4.0', async () => {
    using folder = temporaryFolder('released-losses')
    await using running = await start('0.4.0', folder.path)
    await using member = new RawMember(running.brokers[0]!, 'one')

    expect(await consume(running.namesrv, 'Scans', SALVAGED_SCANS.length)).toEqual(SALVAGED_SCANS)
    for (const [topic, routing] of Object.entries(ROUTINGS)) {
      const { body } = await member.ask(RequestCode.GET_TOPIC_CONFIG, { topic })
      expect(JSON.parse(Buffer.from(body).toString()).attributes).toEqual({
        'message.type': 'FIFO',
        'message.group.routing': routing,
      })
    }
  })
})
