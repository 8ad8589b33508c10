import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { NameServer } from '../../net/namesrv/index.ts'
import { type Cluster, clusterName, type PeerOptions } from './cluster.ts'
import { startJavaBroker, startJavaNameServer } from './java-peers.ts'
import { describeWithJava, startCluster } from './lane.ts'
import { contents, numbered, Suite } from './suite.ts'

const JAVA_BROKER = 'interop-java'

describeWithJava('Agena’s name server with a Java broker', () => {
  let nameServer: NameServer | undefined
  const suite = new Suite('java', {}, async (options) => {
    nameServer = await NameServer.start({ port: 0 })
    return startJavaBroker({ ...options, nameServer: nameServer.address })
  })
  afterAll(() => nameServer?.close())

  test('serves the Java client, also for new topics', () => expectNewTopic(suite))

  test('removes the broker when it unregisters', async () => {
    expect(await clusterList(suite)).toEqual(['interop-a'])
    await suite.cluster.stop()
    expect(await clusterList(suite)).toEqual([])
  })
})

describeWithJava('Agena’s broker with a Java name server', () => {
  const suite = new Suite('agena', {}, startUnderJava)

  test('is listed', async () => {
    // A broker waits three seconds for its registration, and a cold JVM can take longer.
    await expect.poll(() => clusterList(suite), { timeout: 60_000 }).toEqual(['interop-a'])
  })

  test('has registered a topic when its creation is answered', async () => {
    await suite.admin('updateTopic', '-c', clusterName, '-t', 'Fresh', '-w', '3')
    const { stdout: route } = await suite.admin('topicRoute', '-t', 'Fresh')
    expect(route).toMatch(/"brokerName":\s*"interop-a"/)
    expect(route).toMatch(/"writeQueueNums":\s*3/)
  })

  test('serves the Java client, also for new topics', () => expectNewTopic(suite))
})

describeWithJava('a cluster of an Agena broker and a Java broker', () => {
  const suite = new Suite('agena')
  let second: Cluster | undefined

  beforeAll(async () => {
    const scratch = join(suite.scratch, 'second')
    await mkdir(scratch)
    const { nameServer } = suite.cluster
    second = await startJavaBroker({ scratch, nameServer, settings: { brokerName: JAVA_BROKER } })
  })
  afterAll(() => second?.kill())

  test('serves the Java client from both', async () => {
    expect(await clusterList(suite)).toEqual(['interop-a', JAVA_BROKER])
    const words = ['-c', clusterName, '-t', 'Spread', '-r', '2', '-w', '2']
    await suite.admin('updateTopic', ...words)
    const messages = numbered('spread', 16)
    const sent = await suite.produce('Spread', messages)
    expect(new Set(sent.map((row) => row.brokerName))).toEqual(new Set(['interop-a', JAVA_BROKER]))
    const received = await suite.consume({ topic: 'Spread', group: 'G-spread' }, 16)
    expect(contents(received)).toEqual(contents(messages))
  })
})

/** Sends to a topic that does not exist, which creates it, and consumes the messages. */
async function expectNewTopic(suite: Suite): Promise<void> {
  const messages = numbered('new', 8)
  await suite.produce('New', messages)
  const received = await suite.consume({ topic: 'New', group: 'G-new' }, 8)
  expect(contents(received)).toEqual(contents(messages))
}

async function startUnderJava(options: PeerOptions): Promise<Cluster> {
  const nameServer = await startJavaNameServer({ scratch: options.scratch })
  const broker = await startCluster('agena', { ...options, nameServer: nameServer.nameServer })
  return {
    ...broker,
    stop: async () => {
      await broker.stop()
      await nameServer.kill()
    },
    kill: async () => {
      await broker.kill()
      await nameServer.kill()
    },
  }
}

/** Sorted names of the brokers in mqadmin's cluster list. */
async function clusterList(suite: Suite): Promise<readonly string[]> {
  const { stdout } = await suite.admin('clusterList')
  const rows = stdout.split('\n').filter((line) => line.startsWith(clusterName))
  return rows.map((row) => row.split(/ +/)[1] ?? '').sort()
}
