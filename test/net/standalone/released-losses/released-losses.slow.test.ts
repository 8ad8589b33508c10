/**
 * Goal: numbered manifests, recorded subscriptions and reused offsets of release 0.3.0 keep their
 * meaning.
 * Method: this version opens test/fixtures/store-agena/0.3.0-losses.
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
import { pullFields } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../../helpers/unpack-folder.ts'
import {
  BOOKS,
  BOOKS_OFFSET,
  FIXTURE,
  KEPT_COUNT,
  LOST_COUNT,
  ORDERS,
  startBroker,
} from './fixture.ts'

describe.each(['stopped', 'killed'])('a %s broker', (end) => {
  test.each(['disk', 'tier'])(
    'knows its messages, readers and loss, from its %s',
    async (source) => {
      using folder = temporaryFolder('released-losses')
      await unpackFolder(join(FIXTURE, end), folder.path)
      if (source === 'tier') rmSync(join(folder.path, 'data'), { recursive: true })
      await using running = await startBroker(folder.path)
      await using member = new RawMember(running.brokers[0]!, 'one')

      const readers = await member.ask(RequestCode.QUERY_TOPIC_CONSUME_BY_WHO, { topic: 'Orders' })
      expect(decodeBody(GroupList, readers.body).groupList).toEqual(['books'])
      const committed = await member.ask(RequestCode.QUERY_CONSUMER_OFFSET, BOOKS)
      expect(committed.extFields.get('offset')).toBe(`${BOOKS_OFFSET}`)

      const stale = pullFields('Orders', { ...BOOKS, queueOffset: KEPT_COUNT + LOST_COUNT })
      const { code, extFields } = await member.ask(RequestCode.PULL_MESSAGE, stale)
      expect(code).toBe(ResponseCode.PULL_OFFSET_MOVED)
      expect(extFields.get('nextBeginOffset')).toBe(`${KEPT_COUNT}`)

      const words = ['-t', 'Orders', '-g', 'new', '--from', 'first', '--count', `${ORDERS.length}`]
      const { stdout } = await callAgena(['consume', '-n', running.namesrv, ...words])
      expect(stdout.trimEnd().split('\n').sort()).toEqual(ORDERS.toSorted())
    },
  )
})
