/**
 * Goal: consumers find their first offset by Apache RocketMQ's rules: at the first message of a
 * queue that still has it, else where the consumer chooses. Requests for missing topics leave
 * nothing in the store.
 * Method: a server on loopback with the capability's routes over a real store.
 */

import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { MIB } from '../../../../engine/base/units.ts'
import { hostOf } from '../../../../engine/format/host.ts'
import { createRecordSource } from '../../../../engine/format/record-encoder.ts'
import { AppendOutcome } from '../../../../engine/log/append-outcome.ts'
import { ResidentReader } from '../../../../engine/read/resident-reader.ts'
import type { ClientRegistry } from '../../../../net/broker/clients/client-registry.ts'
import { ConsumerOffsets } from '../../../../net/broker/offsets/consumer-offsets.ts'
import { ConsumerPositions } from '../../../../net/broker/offsets/consumer-positions.ts'
import { offsetRoutes } from '../../../../net/broker/offsets/offset-routes.ts'
import { ReusedOffsets } from '../../../../net/broker/offsets/reused-offsets.ts'
import { SubscriptionGroups } from '../../../../net/broker/subscriptions/subscription-groups.ts'
import { topicConfig } from '../../../../net/broker/topics/first-topics.ts'
import { TopicConfigs } from '../../../../net/broker/topics/topic-configs.ts'
import { ConsumerOffsetTable } from '../../../../net/protocol/consumer-offset.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { ThreadedStore } from '../../../../workers/store/threaded-store.ts'
import { newName } from '../../../helpers/running-standalone.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { type LivePeer, LiveRoutes } from '../live-routes.ts'

const GROUP = 'shop'
const HOST = hostOf('127.0.0.1', 10911)

let storeFolder: TemporaryFolder
let store: ThreadedStore
let tables: TemporaryFolder
let topic: string
let topics: TopicConfigs
let groups: SubscriptionGroups
let offsets: ConsumerOffsets
let live: LiveRoutes
let peer: LivePeer

beforeAll(async () => {
  storeFolder = temporaryFolder('offset-routes')
  store = await ThreadedStore.open(join(storeFolder.path, 'store'), { segmentBytes: MIB })
})
afterAll(async () => {
  await store.close()
  storeFolder[Symbol.dispose]()
})
beforeEach(async () => {
  tables = temporaryFolder('offset-tables')
  topic = newName('orders')
  topics = new TopicConfigs(
    tables.path,
    {
      clusterName: 'cluster',
      brokerName: 'broker',
      autoCreateTopicEnable: true,
      defaultTopicQueueNums: 8,
      traceTopicEnable: false,
      msgTraceTopicName: 'trace',
    },
    silentLogger,
  )
  topics.put(topicConfig(topic, 2))
  groups = new SubscriptionGroups(tables.path, () => true, silentLogger)
  groups.find(GROUP)
  offsets = new ConsumerOffsets(tables.path, silentLogger)
  const parts = {
    store,
    topics,
    offsets,
    config: { brokerRole: 'ASYNC_MASTER' } as const,
    deletions: { isPending: () => false },
    clients: { consumerGroup: () => undefined } as unknown as ClientRegistry,
    logger: silentLogger,
  }
  const positions = new ConsumerPositions({ ...parts, reused: new ReusedOffsets(parts) })
  const groupTopics = { neededOffset: () => -1 }
  live = await LiveRoutes.start(
    offsetRoutes({ noteReset: () => undefined, ...parts, groupTopics, groups, positions }),
  )
  peer = live.peer()
})
afterEach(async () => {
  vi.restoreAllMocks()
  await live[Symbol.asyncDispose]()
  await Promise.all([topics.save(), groups.save(), offsets.save()])
  tables[Symbol.dispose]()
})

function append(): void {
  const source = createRecordSource()
  source.topic = Buffer.from(topic)
  source.topicEnd = source.topic.length
  source.bornTimestampMs = Date.now()
  source.bornHost = HOST
  source.storeHost = HOST
  source.body = Buffer.from('hello')
  source.bodyEnd = source.body.length
  expect(store.append(source, store.tail(topic, 0))).toBe(AppendOutcome.APPENDED)
}

function query(changes: Readonly<Record<string, string>> = {}): Promise<RemotingCommand> {
  const fields = { consumerGroup: GROUP, topic, queueId: '0', ...changes }
  return peer.ask(RequestCode.QUERY_CONSUMER_OFFSET, { fields })
}

function commit(changes: Readonly<Record<string, string>> = {}): Promise<RemotingCommand> {
  const fields = { consumerGroup: GROUP, topic, queueId: '0', commitOffset: '7', ...changes }
  return peer.ask(RequestCode.UPDATE_CONSUMER_OFFSET, { fields })
}

function offsetIn({ code, extFields }: RemotingCommand): string | undefined {
  expect(code).toBe(ResponseCode.SUCCESS)
  return extFields.get('offset')
}

describe('a query', () => {
  test('finds what was committed', async () => {
    expect((await commit()).code).toBe(ResponseCode.SUCCESS)
    expect(offsetIn(await query())).toBe('7')
    await commit({ commitOffset: '0' })
    expect(offsetIn(await query())).toBe('0')
  })

  test('of a young queue is answered with its begin, at any time', async () => {
    append()
    expect(offsetIn(await query())).toBe('0')
    await vi.waitFor(() => expect(store.reputOffset).toBe(store.log.appendedOffset), 5_000)
    expect(offsetIn(await query())).toBe('0')
    expect(offsetIn(await query({ setZeroIfNotFound: 'true' }))).toBe('0')
  })

  test('of a young queue finds nothing when that is wished', async () => {
    append()
    const answer = await query({ setZeroIfNotFound: 'false' })
    expect(answer.code).toBe(ResponseCode.QUERY_NOT_FOUND)
    expect(answer.remark).toBe('the group has no offset in this queue')
  })

  test('of a queue that has its first message begins there, in memory or not', async () => {
    append()
    using _ = vi.spyOn(ResidentReader.prototype, 'isCountedAsHot').mockReturnValue(false)
    await vi.waitFor(() => expect(store.reputOffset).toBe(store.log.appendedOffset), 5_000)
    expect(offsetIn(await query())).toBe('0')
  })

  test('of a queue whose first messages have expired finds nothing', async () => {
    append()
    append()
    vi.spyOn(store.reads, 'minOffsetSync').mockReturnValue(1)
    const answer = await query()
    expect(answer.code).toBe(ResponseCode.QUERY_NOT_FOUND)
    expect(answer.remark).toBe(
      'the group has no offset in this queue, and its client has to choose one',
    )
  })

  test('of an empty queue finds its end, where the next message comes', async () => {
    expect(offsetIn(await query())).toBe('0')
    expect((await query({ setZeroIfNotFound: 'false' })).code).toBe(ResponseCode.QUERY_NOT_FOUND)
    append()
    vi.spyOn(store.reads, 'minOffsetSync').mockReturnValue(1)
    expect(offsetIn(await query())).toBe('1')
  })

  test('of an empty queue of retries finds nothing: every consumer begins it at 0', async () => {
    const { name } = topics.createRetryTopic('G', 1, false)
    const answer = await query({ topic: name, queueId: '0' })
    expect(answer.code).toBe(ResponseCode.QUERY_NOT_FOUND)
  })

  test.each([
    ['a topic', { topic: 'none' }],
    ['a queue', { queueId: '2' }],
    ['a queue', { queueId: '-1' }],
  ])('of %s that is not there finds nothing, and the store keeps nothing', async (_, changes) => {
    const tail = vi.spyOn(store, 'tail')
    expect((await query(changes)).code).toBe(ResponseCode.QUERY_NOT_FOUND)
    expect(tail).not.toHaveBeenCalled()
  })
})

describe('a commit', () => {
  test.each([
    [
      { consumerGroup: 'none' },
      ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
      'group none does not exist',
    ],
    [{ topic: 'none' }, ResponseCode.TOPIC_NOT_EXIST, 'topic none does not exist'],
  ])('for %j is refused', async (changes, code, remark) => {
    const answer = await commit(changes)
    expect(answer.code).toBe(code)
    expect(answer.remark).toBe(remark)
    expect(groups.get('none')).toBeUndefined()
    expect([...offsets.entries]).toEqual([])
  })
})

test('all offsets are shown with their version', async () => {
  await commit()
  await commit({ queueId: '1', commitOffset: '3' })
  const answer = await peer.ask(RequestCode.GET_ALL_CONSUMER_OFFSET)
  const { dataVersion, offsetTable } = decodeBody(ConsumerOffsetTable, answer.body)
  expect(dataVersion?.counter).toBe(1)
  expect(offsetTable).toEqual(
    new Map([
      [
        `${topic}@${GROUP}`,
        new Map([
          [0, 7],
          [1, 3],
        ]),
      ],
    ]),
  )
})
