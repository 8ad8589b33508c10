import { expect, test } from 'vitest'
import { silentLogger } from '../../engine/base/logger.ts'
import { AdminClient } from '../../net/client/admin/index.ts'
import { NameServer } from '../../net/namesrv/index.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { CLUSTER, RunningShards } from '../net/cli/shards/running-shards.ts'
import { startAgena } from './agena-peers.ts'
import { brokerName, clusterName } from './cluster.ts'
import { describeAgenaAlone } from './lane.ts'
import { contents, numbered, Suite } from './suite.ts'

const BOTH = [`${brokerName}-0`, `${brokerName}-1`]

describeAgenaAlone('two shards under one command', () => {
  const suite = new Suite('agena', {}, (options) => startAgena({ ...options, shards: 2 }))

  test('are listed as two masters of one cluster', async () => {
    const { stdout } = await suite.admin('clusterList')
    const rows = stdout.split('\n').filter((line) => line.startsWith(clusterName))
    expect(rows.map((row) => row.split(/ +/).slice(1, 3).join(' ')).sort()).toEqual(
      BOTH.map((name) => `${name} 0`),
    )
  })

  test('both have a topic that one message of the Java client has created', async () => {
    expect(await suite.produce('Single', numbered('single', 1))).toHaveLength(1)
    await expect.poll(() => routeOf('Single')).toEqual(BOTH)
  })

  test('serve the Java client from both', async () => {
    // A producer keeps its route for 30 s, also one that it got before the second shard was in it.
    await suite.admin('updateTopic', '-c', clusterName, '-t', 'Spread', '-r', '4', '-w', '4')
    await expect.poll(() => routeOf('Spread')).toEqual(BOTH)
    const messages = numbered('spread', 16)
    const sent = await suite.produce('Spread', messages)
    expect(new Set(sent.map((row) => row.brokerName))).toEqual(new Set(BOTH))
    const received = await suite.consume({ topic: 'Spread', group: 'G-spread' }, 16)
    expect(contents(received)).toEqual(contents(messages))
  })

  test('are one broker to mqadmin, whether it asks one of them or both', async () => {
    const { broker } = suite.cluster
    await suite.admin('updateTopic', '-b', broker, '-t', 'Asked')
    expect(await routeOf('Asked')).toEqual(BOTH)
    for (const attributes of ['+queue.type=BatchCQ,+message.type=NORMAL', '-message.type']) {
      const words = ['-c', clusterName, '-t', 'Repeated', `--attributes=${attributes}`]
      const { stdout, stderr } = await suite.admin('updateTopic', ...words)
      expect(stdout.match(/create topic to \S+ success/g), stderr).toHaveLength(2)
    }
  })

  test("keep the Java client's keys in their queues while one is down", async () => {
    using folder = temporaryFolder('shards')
    await using server = await NameServer.start({ port: 0, logger: silentLogger })
    const nameServer = server.address
    await using shards = await RunningShards.start(
      folder.path,
      2,
      '--set',
      `namesrvAddr=${nameServer}`,
    )
    await shards.admin('updateTopic', ...CLUSTER, '-t', 'Steps', '-r', '1', '-w', '1')
    await using admin = new AdminClient({ nameServers: [nameServer] })
    const queues = async () => (await admin.topics.status('Steps')).queues
    await expect.poll(queues).toHaveLength(2)
    const brokersOf = async (how: { mode: 'sync' | 'async'; shardingKey?: string }) => {
      const request = {
        nameServer,
        group: 'P-steps',
        topic: 'Steps',
        messages: numbered('step', 4),
      }
      const { sent } = await suite.toolbox.produce({ ...request, ...how })
      return sent?.map((row) => row.brokerName)
    }
    await shards.whileKeptDown(1, async () => {
      await expect.poll(queues).toHaveLength(1)
      const first = Array(4).fill('corner-0')
      expect(await brokersOf({ mode: 'sync' })).toEqual(first)
      expect(await brokersOf({ mode: 'async' })).toEqual(first)
      expect(await brokersOf({ mode: 'sync', shardingKey: '0' })).toEqual(first)
      await expect(brokersOf({ mode: 'sync', shardingKey: '1' })).rejects.toThrow(/connect/i)
    })
  })

  /** Sorted names of the brokers in a topic's route. */
  async function routeOf(topic: string): Promise<readonly string[]> {
    const { stdout } = await suite.admin('topicRoute', '-t', topic)
    const names = stdout.match(/(?<="brokerName": ?")[^"]+/g) ?? []
    return [...new Set(names)].sort()
  }
})
