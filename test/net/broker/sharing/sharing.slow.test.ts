/**
 * Goal: a shard serves nothing before it has the rules of the others, and shares only what it may.
 * Method: a real broker, whose command is played by the test.
 */
import { connect } from 'node:net'
import { expect, test } from 'vitest'
import { Broker } from '../../../../net/broker/broker.ts'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import type {
  Change,
  Follower,
  ShardLink,
  Update,
} from '../../../../net/broker/sharing/shard-link.ts'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../../net/remoting/remoting-command.ts'
import { freeBrokerPort } from '../../../../scripts/java/free-ports.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { SMALL_STORE } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'
import { type Ask, Subscription } from '../pop/pop-broker.ts'
import { large, lossOf } from '../retention/losses.ts'

const EMPTY: Update = { ledgerId: 'id', version: 0, entries: [], isSaved: true, options: {} }

/** Starts a shard, which waits for `admit`. */
function startShard(storeDirectory: string, listenPort: number) {
  const [follower, joined] = [Promise.withResolvers<Follower>(), Promise.withResolvers<boolean>()]
  const proposed: Change[] = []
  const shardLink: ShardLink = {
    hasMetricsPort: false,
    attach: follower.resolve,
    command: {
      join: () => joined.promise,
      takeTurn: async () => 1,
      propose: async ({ changes }) => void proposed.push(...changes),
      endTurn: async () => undefined,
      changeSettings: async () => ({}),
      broadcast: async () => undefined,
    },
  }
  const defaults = { storeDirectory, listenPort, store: { ...SMALL_STORE, fileReservedMs: 0 } }
  const overrides = ['accessControl=report', 'keepUnconsumedMessages=false']
  const { config } = parseBrokerConfig({ defaults, overrides })
  const extras = { logger: undefined, shardLink }
  const started = Broker.start(config, extras)
  const admit = async (update: Update): Promise<Broker> => {
    await (await follower.promise).apply(update)
    joined.resolve(true)
    return started
  }
  return { follower: follower.promise, admit, proposed }
}

test('a request that arrives before the ledger is decided by the rules in it', async () => {
  using folder = temporaryFolder('sharing')
  const port = await freeBrokerPort()
  const shard = startShard(folder.path, port)
  await shard.follower
  await using client = new RemotingClient()
  const address = `127.0.0.1:${port}`
  const answer = client.invoke(address, createRequest(RequestCode.GET_BROKER_CONFIG), 30_000)
  // HTTP/2 is turned away. By then, the broker has read the earlier request.
  const grpc = connect(port, '127.0.0.1').on('error', () => undefined)
  grpc.resume().write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
  await new Promise((resolve) => grpc.once('close', resolve))
  await using _ = await shard.admit({ ...EMPTY, options: { accessControl: 'enforce' } })
  expect((await answer).code).toBe(ResponseCode.NO_PERMISSION)
})

test('it proposes its own changes, but neither those of others nor POP retry topics', async () => {
  using folder = temporaryFolder('sharing')
  const shard = startShard(folder.path, 0)
  await using broker = await shard.admit(EMPTY)
  await using admin = new AdminClient({ nameServers: [broker.address] })
  const value = JSON.stringify({ config: { groupName: 'billing' }, forbidden: {} })
  const group = { table: 'groups', key: 'billing', value, version: 1, deletedIn: 0 }
  const entries = [{ ...group, isDisputed: false }]
  await (await shard.follower).apply({ ...EMPTY, version: 1, entries })
  for (const topicName of ['%RETRY%billing', '%RETRY%billing_Orders']) {
    const queues = { readQueueNums: 1, writeQueueNums: 1, perm: 6, order: false }
    const settings = { ...queues, topicName, topicFilterType: 'SINGLE_TAG', topicSysFlag: 0 }
    await admin.topics.save(broker.address, settings)
  }
  await admin.groups.deleteOn(broker.address, 'billing', true)
  expect(shard.proposed.map((one) => [one.table, one.key, one.value !== undefined])).toEqual([
    ['topics', '%RETRY%billing', true],
    ['groups', 'billing', false],
    ['group-offsets', 'billing', false],
  ])
})

test('a group that reads a topic on another shard misses nothing here', async () => {
  using folder = temporaryFolder('sharing')
  const shard = startShard(folder.path, 0)
  await using broker = await shard.admit(EMPTY)
  await using client = new RemotingClient()
  const ask: Ask = (...request) => client.invoke(broker.address, requestOf(...request), 30_000)
  const known = new Subscription(ask)
  const fresh = new Subscription(ask, known.topic)
  await known.createTopic(1)
  await known.saveGroup({})
  const pair = { table: 'group-topics', key: `${known.topic}@${known.group}`, value: 'since' }
  const entries = [{ ...pair, version: 1, deletedIn: 0, isDisputed: false }]
  await (await shard.follower).apply({ ...EMPTY, version: 1, entries })
  await known.send(large(13))
  await known.demand(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await until(() => broker.store.minQueueOffset(known.topic, 0) === 10)
  expect(await lossOf(known)).toMatchObject({ lost: 10 })
  const fromLast = { initMode: 1, pollTime: 20_000 }
  expect((await known.pop(fromLast))[0]?.stored.queueOffset).toBe(10)
  expect((await fresh.pop(fromLast))[0]?.stored.queueOffset).toBe(12)
  expect(shard.proposed.filter(({ table }) => table === pair.table)).toEqual([
    { ...pair, key: `${fresh.topic}@${fresh.group}` },
  ])
})
