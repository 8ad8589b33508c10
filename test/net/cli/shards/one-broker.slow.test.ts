/**
 * Goal: shards are one broker to their operator. A change through any of them holds on all, also
 * on one that was down, is stale or is new.
 * Method: real processes, `agena admin`, kills, and folders that are put back.
 */
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ledgerPath } from '../../../../net/cli/shards/shard-directories.ts'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { Producer } from '../../../../net/client/index.ts'
import { NameServer } from '../../../../net/namesrv/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { CLUSTER, ROOT, ROOT_SETTING, RunningShards } from './running-shards.ts'

const ALICE = { accessKey: 'alice', secretKey: 'alice-secret' }
const CREATE_ALICE = ['-u', 'alice', '-p', ALICE.secretKey]
const ALLOW_ALICE = ['-s', 'User:alice', '-a', 'Pub', '-d', 'Allow', '-r']

function adminOf({ namesrv }: RunningShards): AdminClient {
  const credentials = { accessKey: 'root', secretKey: 'root-secret' }
  return new AdminClient({ nameServers: [namesrv], credentials })
}

async function ofEach<T>(
  shards: RunningShards,
  read: (admin: AdminClient, broker: string) => Promise<T>,
): Promise<T[]> {
  await using admin = adminOf(shards)
  return await Promise.all(shards.brokers.map((broker) => read(admin, broker)))
}

function queueCounts(shards: RunningShards, topic: string): Promise<(number | undefined)[]> {
  return ofEach(shards, async (admin, at) => (await admin.topics.config(at, topic))?.readQueueNums)
}

function userNames(shards: RunningShards): Promise<string[]> {
  return ofEach(shards, async (admin, at) => {
    return (await admin.access.users(at)).map(({ username }) => username).join()
  })
}

function setting(shards: RunningShards, key: string): Promise<(string | undefined)[]> {
  return ofEach(shards, async (admin, at) => (await admin.brokers.config(at)).get(key))
}

/** Sends to the first queue of each shard. @returns whether each has stored the message */
async function sendToEach(shards: RunningShards, topic: string, credentials?: typeof ALICE) {
  const options = { nameServers: [shards.namesrv], group: 'writers', retryCountMax: 0 }
  await using producer = await Producer.start({ ...options, credentials })
  const queues = (await producer.fetchQueues(topic)).filter(({ queueId }) => queueId === 0)
  const sends = queues.map((queue) => producer.send({ topic, body: 'one' }, { queue }))
  return (await Promise.allSettled(sends)).map(({ status }) => status === 'fulfilled')
}

async function messageCount(shards: RunningShards, topic: string): Promise<number> {
  await using admin = adminOf(shards)
  const { queues } = await admin.topics.status(topic)
  return queues.reduce((sum, { maxOffset, minOffset }) => sum + maxOffset - minOffset, 0)
}

describe('two shards with a settings file', () => {
  const folder = temporaryFolder('one-broker')
  const file = join(folder.path, 'broker.conf')
  let shards: RunningShards

  beforeAll(async () => {
    const metrics = 'metricsExporterType=PROM\nmetricsPromExporterPort=0'
    writeFileSync(file, `accessControl=report\n${ROOT_SETTING}\n${metrics}\n`)
    shards = await RunningShards.start(folder.path, 2, '-c', file)
  })

  afterAll(async () => {
    await shards[Symbol.asyncDispose]()
    folder[Symbol.dispose]()
  })

  test('a request to one holds on both when it is answered', async () => {
    await shards.admin('updateTopic', ...shards.at(1), '-t', 'Orders', '-r', '2', '-w', '2')
    await shards.admin('createUser', ...shards.at(0), ...CREATE_ALICE)
    await shards.admin('createAcl', ...shards.at(1), ...ALLOW_ALICE, 'Topic:Orders')
    await shards.admin('updateSubGroup', ...shards.at(0), '-g', 'billing', '-r', '3')
    await shards.admin(
      'updateBrokerConfig',
      ...shards.at(0),
      '-k',
      'accessControl',
      '-v',
      'enforce',
    )
    expect(await sendToEach(shards, 'Orders', ALICE)).toEqual([true, true])
    expect(await sendToEach(shards, 'Orders')).toEqual([false, false])
    const groups = await ofEach(shards, (admin, at) => admin.groups.configs(at))
    expect(groups.map((all) => all.get('billing')?.retryMaxTimes)).toEqual([3, 3])
    expect(readFileSync(file, 'utf8')).toContain('accessControl=enforce\n')
    await expect(
      shards.admin('updateBrokerConfig', ...shards.at(1), '-k', 'listenPort', '-v', '1'),
    ).rejects.toThrow('listenPort is read at start only')
  })

  test('the same request to both succeeds', async () => {
    await shards.admin('createUser', ...CLUSTER, '-u', 'bob', '-p', 'bob-secret')
    const acl = ['-s', 'User:bob']
    await shards.admin('createAcl', ...CLUSTER, ...acl, '-r', 'Topic:*', '-a', 'Sub', '-d', 'Allow')
    await shards.admin('deleteAcl', ...CLUSTER, ...acl)
    const attributes = '+queue.type=BatchCQ,+message.type=NORMAL'
    await shards.admin('updateTopic', ...CLUSTER, '-t', 'Batches', '-a', attributes)
    await shards.admin('updateTopic', ...CLUSTER, '-t', 'Batches', '-a', '-message.type')
    await shards.admin('deleteTopic', ...CLUSTER, '-t', 'Batches')
    expect(await queueCounts(shards, 'Batches')).toEqual([undefined, undefined])
  })

  test('of changes that reach both at the same time, none is lost', async () => {
    const resources = Array.from({ length: 20 }, (_, number) => `Topic:T${number}`)
    await using admin = adminOf(shards)
    await Promise.all(
      resources.map((resource, number) => {
        const entries = [{ resource, actions: ['Sub'], sourceIps: [], decision: 'Allow' }]
        const acl = { subject: 'User:bob', policies: [{ policyType: 'Custom', entries }] }
        return admin.access.updateAcl(shards.brokers[number % 2]!, acl)
      }),
    )
    const [first, second] = await ofEach(shards, (_, at) => admin.access.acl(at, 'User:bob'))
    expect(first?.policies[0]?.entries).toHaveLength(resources.length)
    expect(second).toEqual(first)
  })

  test('one that was down has all changes when it serves again', async () => {
    await shards.whileDown(1, async () => {
      await shards.admin('deleteUser', ...shards.at(0), '-u', 'bob')
      await shards.admin('deleteTopic', ...CLUSTER, '-t', 'Orders')
      await shards.admin('updateTopic', ...shards.at(0), '-t', 'Orders', '-r', '3', '-w', '3')
    })
    expect(await userNames(shards)).toEqual(['alice,root', 'alice,root'])
    expect(await queueCounts(shards, 'Orders')).toEqual([3, 3])
    expect(await messageCount(shards, 'Orders')).toBe(0)
    expect(await sendToEach(shards, 'Orders')).toEqual([false, false])
    expect(await sendToEach(shards, 'Orders', ALICE)).toEqual([true, true])
    // The deletion is not repeated.
    await shards.whileDown(1, async () => undefined)
    expect(await messageCount(shards, 'Orders')).toBe(2)
  })

  test('one that is killed while a request waits for it fails no request', async () => {
    shards.signal(1, 'SIGSTOP')
    const change = shards.admin('createUser', ...shards.at(0), '-u', 'carol', '-p', 'carol-secret')
    const ledger = () => readFileSync(ledgerPath(join(folder.path, 'data')), 'utf8')
    await expect.poll(ledger).toContain('carol')
    await shards.whileDown(1, () => change)
    expect(await userNames(shards)).toEqual(['alice,carol,root', 'alice,carol,root'])
  })

  test('a group loses its offsets on both', async () => {
    const from = ['-t', 'Orders', '-g', 'billing', '--from', 'first', '--count', '2']
    await callAgena(['consume', '-n', shards.namesrv, ...from], { env: ROOT })
    const groups = () => {
      return ofEach(shards, async (admin, at) => {
        const request = { extFields: new Map([['topic', 'Orders']]) }
        const { body } = await admin.ask(at, RequestCode.QUERY_TOPIC_CONSUME_BY_WHO, request)
        return body.includes('billing')
      })
    }
    await expect.poll(groups).toEqual([true, true])
    await using admin = adminOf(shards)
    await admin.groups.deleteOn(shards.brokers[0]!, 'billing', true)
    expect(await groups()).toEqual([false, false])
  })

  test('a change that the ledger cannot save holds, is reported, and is saved later', async () => {
    const path = ledgerPath(join(folder.path, 'data'))
    mkdirSync(`${path}.tmp`)
    rmSync(path)
    const deletion = shards.admin('deleteUser', ...shards.at(0), '-u', 'carol')
    await expect(deletion).rejects.toThrow(/done, but .*could not be saved/)
    expect(await userNames(shards)).toEqual(['alice,root', 'alice,root'])
    rmSync(`${path}.tmp`, { recursive: true })
    await expect.poll(() => readFileSync(path, 'utf8')).toContain('"User:carol","version"')
  })

  test('one scrape has the metrics of both, also after their restarts', async () => {
    const [, url = ''] = await shards.server.printed(/metrics are at (\S+)/)
    const scrape = async () => (await fetch(url)).text()
    await expect.poll(scrape).toMatch(/^agena_shard_up\{.*"corner-1"\} 1$/m)
    const lines = (await scrape()).split('\n')
    const permissions = lines.filter((line) => line.includes('rocketmq_broker_permission'))
    const start = lines.indexOf(permissions[0]!)
    expect(permissions).toEqual(lines.slice(start, start + 4))
    expect(permissions.slice(2).map((line) => /corner-\d/.exec(line)?.[0])).toEqual([
      'corner-0',
      'corner-1',
    ])
  })
})

test('changes outlast a restart of all, and reach a new shard and a stale one', async () => {
  using folder = temporaryFolder('one-broker')
  const data = join(folder.path, 'data')
  const [second, stale] = [join(data, 'shard-1'), join(folder.path, 'stale')]
  const staleLedger = join(folder.path, 'stale-ledger')
  {
    await using shards = await RunningShards.start(folder.path, 2, '--set', ROOT_SETTING)
    await shards.admin('createUser', ...CLUSTER, ...CREATE_ALICE)
    await shards.admin('updateTopic', ...CLUSTER, '-t', 'Gone')
    await callAgena(['store', 'backup', second, stale])
    cpSync(ledgerPath(data), staleLedger)
    await shards.admin('deleteUser', ...shards.at(1), '-u', 'alice')
    await shards.admin('deleteTopic', ...CLUSTER, '-t', 'Gone')
    await shards.admin('updateTopic', ...shards.at(1), '-t', 'Kept', '-r', '3', '-w', '3')
    await shards.admin('updateBrokerConfig', ...shards.at(1), '-k', 'fileReservedTime', '-v', '99')
  }
  rmSync(second, { recursive: true })
  renameSync(stale, second)
  {
    await using shards = await RunningShards.start(folder.path, 3, '--set', ROOT_SETTING)
    expect(await userNames(shards)).toEqual(['root', 'root', 'root'])
    expect(await queueCounts(shards, 'Gone')).toEqual([undefined, undefined, undefined])
    expect(await queueCounts(shards, 'Kept')).toEqual([3, 3, 3])
    expect(await setting(shards, 'fileReservedTime')).toEqual(['99', '99', '99'])
  }
  cpSync(staleLedger, ledgerPath(data))
  const { exitCode, stderr } = await RunningShards.spawn(folder.path, 'auto').ended
  expect(stderr).toContain('--shards auto is ')
  expect([exitCode, /\(\w+\)$/.exec(stderr.trim())?.[0]]).toEqual([1, '(SHARDS_LEDGER_STALE)'])
})

test('shards that never shared their tables lose nothing, and widen no right', async () => {
  using folder = temporaryFolder('one-broker')
  const alice = { name: 'alice', password: 'secret', type: 'Normal', status: 'enable' }
  const tables = [
    { users: [alice], topics: { Partial: 2, Different: 2 } },
    { users: [], topics: { Different: 4 } },
  ]
  for (const [index, { users, topics }] of tables.entries()) {
    const write = (path: string, table: object) => {
      writeFileSync(join(folder.path, 'table'), JSON.stringify(table))
      cpSync(join(folder.path, 'table'), join(folder.path, `data/shard-${index}`, path))
    }
    const configs = Object.entries(topics).map(([topicName, readQueueNums]) => {
      return [topicName, { topicName, readQueueNums }]
    })
    write('config/topics.json', { topicConfigTable: Object.fromEntries(configs) })
    write('agena/access.json', { users, policies: [] })
  }
  await using nameServer = await NameServer.start({ port: 0 })
  const namesrv = ['--set', `namesrvAddr=${nameServer.address}`]
  await using shards = await RunningShards.start(folder.path, 3, ...namesrv)
  await shards.server.printed(/WARN the shards differ in topics:Different, access:User:alice\. /)
  expect(await queueCounts(shards, 'Partial')).toEqual([2, 2, 2])
  expect(await queueCounts(shards, 'Different')).toEqual([2, 4, undefined])
  expect(await userNames(shards)).toEqual(['alice', '', ''])
  const newTable = readFileSync(join(folder.path, 'data/shard-2/config/topics.json'), 'utf8')
  expect(newTable).not.toMatch(/separatesNamespaces|resolvesEndpoints/)
  await shards.whileKeptDown(2, async () => {
    const nameServers = [nameServer.address]
    await using admin = new AdminClient({ nameServers })
    await expect.poll(() => admin.brokers.list()).toHaveLength(2)
    await using producer = await Producer.start({ nameServers, group: 'visitors' })
    const queues = await producer.fetchQueues('Different')
    expect(queues.map(({ brokerName }) => brokerName)).not.toContain('corner-2')
  })

  await shards.admin('updateTopic', ...shards.at(0), '-t', 'Different', '-r', '5', '-w', '5')
  await shards.admin('deleteUser', ...shards.at(2), '-u', 'alice')
  expect(await queueCounts(shards, 'Different')).toEqual([5, 5, 5])
  expect(await userNames(shards)).toEqual(['', '', ''])
})
