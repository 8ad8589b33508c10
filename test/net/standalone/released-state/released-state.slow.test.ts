/**
 * Goal: timers, transactions, users, epochs, the controller's keys and idempotence keys that an
 * earlier release wrote keep their meaning.
 * Method: this version opens each case of test/fixtures/store-agena/VERSION-state. The servers'
 * clocks are set relative to the time of the fixture, so the date of the run does not matter.
 */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Redis } from 'ioredis'
import { Pool } from 'pg'
import { describe, expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { listOpenTransactions } from '../../../../net/client/admin/open-transactions.ts'
import { listWaitingMessages } from '../../../../net/client/admin/waiting-messages.ts'
import {
  ClientError,
  type Credentials,
  type IdempotenceStore,
  Producer,
  postgresStore,
  redisStore,
  TransactionProducer,
} from '../../../../net/client/index.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { freeBrokerPort } from '../../../../scripts/java/free-ports.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { ETCD_MISSING, EtcdServer } from '../../../helpers/etcd-server.ts'
import { POSTGRES_MISSING, PostgresServer } from '../../../helpers/postgres-server.ts'
import { REDIS_MISSING, RedisServer } from '../../../helpers/redis-server.ts'
import { unlessGate } from '../../../helpers/rotation.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../../helpers/unpack-folder.ts'
import { Deployment } from './deployment.ts'
import { type EtcdDump, restoreEtcd } from './etcd-dump.ts'
import {
  BROKER_NAME,
  contentOf,
  type Expected,
  type ExpectedGroup,
  type ExpectedMessage,
  type MessageState,
  OLD_PASSWORD,
  STATE_SUFFIX,
  TRANSACTION_GROUP,
  USERS,
} from './fixture.ts'
import { FixtureClock } from './fixture-clock.ts'
import { CLAIM, consumeOrders, KEY_GROUPS, type RedisDump } from './idempotent-consumers.ts'
import { THIS_PROCESS as servers } from './servers.ts'
import { expectWholeStore } from './whole-store.ts'

const FIXTURES = join(packageRoot, 'test/fixtures/store-agena')
const RELEASES = readdirSync(FIXTURES).filter((name) => name.endsWith(STATE_SUFFIX))
const MINUTE_MS = 60_000
const MONTH_MS = 30 * 86_400_000
const WAIT = { timeout: 20_000, interval: 100 }
const LONG = { timeout: 120_000 }
const QUICK_CHECKS = ['transactionTimeOut=100', 'transactionCheckInterval=500']
const VISIBLE: readonly MessageState[] = ['stored', 'delivered', 'committed']

describe.each(RELEASES)('the state of release %s', (release) => {
  test.each([...unlessGate('single-stopped'), 'single-killed'])(
    '%s keeps its meaning',
    LONG,
    async (name) => {
      using folder = temporaryFolder('released-state')
      const directory = folder.path
      const { endedAtMs, messages } = await unpack(join(release, name), directory)
      using clock = new FixtureClock(endedAtMs + MINUTE_MS)
      {
        await using deployment = await Deployment.start({ servers, directory })
        await deployment.startBroker('a', QUICK_CHECKS)
        await expectAsLeft(deployment, messages)
        await expectUsers(deployment)
        await finishTransactionsAndRecall(deployment, messages)
        await deployment.stop('SIGTERM')
      }
      clock.set(endedAtMs + MONTH_MS)
      await using later = await Deployment.start({ servers, directory })
      await later.startBroker('a')
      await expectAllDelivered(later, messages)
      await later.stop('SIGTERM')
      await expectWholeStore(join(directory, 'a'))
    },
  )

  test.skipIf(ETCD_MISSING !== '').each([...unlessGate('group-stopped'), 'group-killed'])(
    `%s keeps its meaning${ETCD_MISSING}`,
    LONG,
    async (name) => {
      using folder = temporaryFolder('released-state')
      const { endedAtMs, group, messages } = await unpack(join(release, name), folder.path)
      await using etcd = await EtcdServer.start()
      const ports = await restoreGroup(etcd, read(join(release, name, 'etcd.json')), group!)
      const options = { servers, directory: folder.path, etcdUrl: etcd.url, ports }
      using clock = new FixtureClock(endedAtMs + MINUTE_MS)
      {
        await using deployment = await Deployment.start(options)
        await expectGroupResumes(deployment, group!)
        await expectAsLeft(deployment, messages)
        // The first master has missed the second epoch, or copied it as a slave.
        await electMaster(deployment, 'a', group!)
        await expectAsLeft(deployment, messages)
        await expectUsers(deployment)
        await finishTransactionsAndRecall(deployment, messages)
        await deployment.stop('SIGTERM')
      }
      clock.set(endedAtMs + MONTH_MS)
      await using later = await Deployment.start(options)
      await Promise.all([...ports.keys()].map((member) => later.startBroker(member)))
      await expectAllDelivered(later, messages)
    },
  )

  test.skipIf(REDIS_MISSING !== '')(`keys in Redis still count${REDIS_MISSING}`, async () => {
    await using server = await RedisServer.start()
    const redis = new Redis(server.path)
    using _connection = { [Symbol.dispose]: () => redis.disconnect() }
    const dump = JSON.parse(read(join(release, 'single-stopped/redis.json'))) as RedisDump
    for (const { key, value, ttlMs } of dump) await redis.set(key, value, 'PX', ttlMs)
    await expectOnlyNewOrders(release, (group) => redisStore(redis, { group }))
    const store = redisStore(redis, { group: CLAIM.group })
    expect(await store.claim(CLAIM.key, { owner: 'other', claimMs: MINUTE_MS })).toBe('busy')
  })

  test.skipIf(POSTGRES_MISSING !== '')(
    `keys in PostgreSQL still count${POSTGRES_MISSING}`,
    async () => {
      await using server = await PostgresServer.start()
      const pool = new Pool(server.place)
      await using _connections = { [Symbol.asyncDispose]: () => pool.end() }
      await pool.query(read(join(release, 'single-stopped/postgres.sql')))
      await expectOnlyNewOrders(release, (group) => postgresStore(pool, { group }))
    },
  )
})

function read(path: string): string {
  return readFileSync(join(FIXTURES, path), 'utf8')
}

async function unpack(path: string, directory: string): Promise<Expected> {
  await unpackFolder(join(FIXTURES, path, 'stores'), directory)
  return JSON.parse(read(join(path, 'expected.json'))) as Expected
}

function inState(messages: readonly ExpectedMessage[], ...states: readonly MessageState[]) {
  return messages.filter(({ state }) => states.includes(state))
}

function idsOf(messages: readonly ExpectedMessage[]): string[] {
  return messages.map(({ content }) => content.messageId).toSorted()
}

/** Consumers see exactly these messages, each once and unchanged. */
async function expectVisible(deployment: Deployment, messages: readonly ExpectedMessage[]) {
  const byId = (a: { messageId: string }, b: { messageId: string }): number =>
    a.messageId.localeCompare(b.messageId)
  await expect
    .poll(async () => (await deployment.readAll()).map(contentOf).toSorted(byId), WAIT)
    .toEqual(messages.map(({ content }) => content).toSorted(byId))
}

/** The scheduled messages or the open transactions, sorted by message id. */
async function list(deployment: Deployment, command: 'timer' | 'transaction') {
  const { admin } = deployment
  const master = { brokerName: BROKER_NAME, brokerId: 0, address: await deployment.master() }
  const rows =
    command === 'timer'
      ? (await listWaitingMessages(admin, master, {})).messages
      : (await listOpenTransactions(admin, master, {})).transactions
  return rows.toSorted((a, b) => (a.msgId < b.msgId ? -1 : 1))
}

async function expectListed(
  deployment: Deployment,
  command: 'timer' | 'transaction',
  messages: readonly ExpectedMessage[],
): Promise<void> {
  const rows = idsOf(messages).map((messageId) => {
    const { content, deliverAtMs } = messages.find((one) => one.content.messageId === messageId)!
    const time = deliverAtMs === undefined ? {} : { deliverTimestamp: deliverAtMs }
    return { msgId: messageId, topic: content.topic, keys: content.keys.join(' '), ...time }
  })
  await expect.poll(() => list(deployment, command), WAIT).toMatchObject(rows)
}

async function expectAsLeft(deployment: Deployment, messages: readonly ExpectedMessage[]) {
  await deployment.master()
  await expectListed(deployment, 'timer', inState(messages, 'waiting'))
  await expectListed(deployment, 'transaction', inState(messages, 'open'))
  await expectVisible(deployment, inState(messages, ...VISIBLE))
}

async function expectUsers(deployment: Deployment): Promise<void> {
  const master = await deployment.master()
  await using operator = new AdminClient(deployment.clientOptions(USERS.operator))
  const users = await operator.access.users(master)
  expect(users.map((user) => `${user.username} ${user.userType}`).toSorted()).toEqual([
    'admin Super',
    'billing.cn-hangzhou_01 Normal',
    'brokers Super',
    'disabled Normal',
    'shop Normal',
    'warehouse Normal',
    '运维 Super',
  ])
  const sends: readonly (readonly [Credentials | undefined, string, boolean])[] = [
    [USERS.operator, 'Payroll', true],
    [USERS.shop, 'Orders', true],
    [USERS.shop, 'OrderAudit', false],
    [USERS.shop, 'Payroll', false],
    [{ ...USERS.shop, secretKey: OLD_PASSWORD }, 'Orders', false],
    [USERS.billing, 'Orders', false],
    [USERS.remote, 'Payroll', true],
    [USERS.remote, 'Orders', false],
    [USERS.disabled, 'Orders', false],
    [USERS.deleted, 'Orders', false],
    [undefined, 'Orders', false],
  ]
  for (const [user, topic, isAllowed] of sends) {
    const code = await sendCode(deployment, user, topic)
    const expected = isAllowed ? ResponseCode.SUCCESS : ResponseCode.NO_PERMISSION
    expect(code, `${user?.accessKey} sends to ${topic}`).toBe(expected)
  }
}

/** Response code of a send. The message is recalled, so that the topics stay as they are. */
async function sendCode(deployment: Deployment, user: Credentials | undefined, topic: string) {
  await using producer = await Producer.start({ ...deployment.clientOptions(user), group: 'probe' })
  try {
    const { recallHandle } = await producer.send({ topic, body: 'probe', delayMs: 60 * MINUTE_MS })
    await producer.recall(topic, recallHandle!)
    return ResponseCode.SUCCESS
  } catch (error) {
    if (error instanceof ClientError && error.responseCode !== undefined) return error.responseCode
    throw error
  }
}

/** The messages that {@link finishTransactionsAndRecall} removes: one open, one waiting. */
function withdrawn(messages: readonly ExpectedMessage[]) {
  const [rolledBack] = inState(messages, 'open')
  const [recalled] = inState(messages, 'waiting')
  return { rolledBack: rolledBack!, recalled: recalled! }
}

/** The broker checks exactly the open transactions, and accepts an old recall handle. */
async function finishTransactionsAndRecall(
  deployment: Deployment,
  messages: readonly ExpectedMessage[],
): Promise<void> {
  const { recalled, rolledBack } = withdrawn(messages)
  const checked = new Set<string>()
  await using producer = await TransactionProducer.start({
    ...deployment.clientOptions(USERS.shop),
    group: TRANSACTION_GROUP,
    checkTransaction: ({ messageId }) => {
      checked.add(messageId)
      return messageId === rolledBack.content.messageId ? 'rollback' : 'commit'
    },
  })
  const { topic, messageId } = recalled.content
  expect(await producer.recall(topic, recalled.recallHandle!)).toBe(messageId)
  const committed = inState(messages, ...VISIBLE, 'open').filter((one) => one !== rolledBack)
  await expectVisible(deployment, committed)
  await expectListed(deployment, 'transaction', [])
  expect([...checked].toSorted()).toEqual(idsOf(inState(messages, 'open')))
}

/** After all delivery times, waiting messages have arrived once, and withdrawn ones have not. */
async function expectAllDelivered(deployment: Deployment, messages: readonly ExpectedMessage[]) {
  await deployment.master()
  const gone = Object.values(withdrawn(messages))
  const arrived = inState(messages, ...VISIBLE, 'open', 'waiting').filter((m) => !gone.includes(m))
  await expectListed(deployment, 'timer', [])
  await expectListed(deployment, 'transaction', [])
  await expectVisible(deployment, arrived)
}

/**
 * Restores the controller's keys. The brokers' addresses get free ports, because other programs
 * may listen on the recorded ones.
 * @returns the ports by the name of the store's folder
 */
async function restoreGroup(etcd: EtcdServer, dumpText: string, { brokerIds }: ExpectedGroup) {
  const ports = new Map<string, number>()
  let text = dumpText
  for (const [name, id] of Object.entries(brokerIds)) {
    const port = await freeBrokerPort()
    ports.set(name, port)
    const address = new RegExp(String.raw`(?<=\\"${id}\\":\{\\"address\\":\\"127\.0\.0\.1:)\d+`)
    expect(text).toMatch(address)
    text = text.replace(address, String(port))
  }
  await restoreEtcd(etcd.url, JSON.parse(text) as EtcdDump)
  return ports
}

/** The controller knows the group, and each broker its id and the epochs of its log. */
async function expectGroupResumes(deployment: Deployment, group: ExpectedGroup): Promise<void> {
  const { inSyncReplicas, masterEpoch } = await deployment.replicas()
  const inSyncIds = inSyncReplicas.map(({ brokerId }) => brokerId).toSorted((a, b) => a - b)
  expect(inSyncIds).toEqual(group.inSyncIds)
  expect(masterEpoch).toBe(group.masterEpoch)
  // In reverse order, so that ids which the controller assigned anew would differ.
  const members = Object.entries(group.brokerIds).toReversed()
  for (const [name] of members) await deployment.startBroker(name, QUICK_CHECKS)
  await deployment.inSync()
  const resumed = await deployment.replicas()
  expect(resumed.notInSyncReplicas).toEqual([])
  for (const [name, brokerId] of members) {
    const brokerAddress = deployment.addresses.get(name)!
    expect(resumed.inSyncReplicas).toContainEqual(
      expect.objectContaining({ brokerId, brokerAddress }),
    )
    const { epochList } = await deployment.admin.brokers.epochs(brokerAddress)
    expect(epochList.slice(0, group.epochs.length), name).toMatchObject(group.epochs)
  }
}

async function electMaster(deployment: Deployment, name: string, group: ExpectedGroup) {
  const brokerId = group.brokerIds[name]!
  const broker = { clusterName: 'DefaultCluster', brokerName: BROKER_NAME, brokerId }
  await deployment.admin.controllers.electMaster(deployment.nameServerAddress, broker)
  await expect.poll(() => deployment.master(), WAIT).toBe(deployment.addresses.get(name))
  await deployment.inSync()
  expect((await deployment.replicas()).masterEpoch).toBeGreaterThan(group.masterEpoch)
}

/** Only the orders sent after the keys were dumped reach the application. */
async function expectOnlyNewOrders<Transaction>(
  release: string,
  storeOf: (group: string) => IdempotenceStore<Transaction>,
): Promise<void> {
  using folder = temporaryFolder('released-state')
  const { endedAtMs, messages } = await unpack(join(release, 'single-stopped'), folder.path)
  using _clock = new FixtureClock(endedAtMs + MINUTE_MS)
  await using deployment = await Deployment.start({ servers, directory: folder.path })
  await deployment.startBroker('a')
  await deployment.master()
  const orders = inState(messages, 'stored')
  const firstTimer = messages.findIndex(({ state }) => state !== 'stored')
  const unconsumed = idsOf(orders.slice(firstTimer))
  const processed = await consumeOrders(deployment, { run: 'again', count: orders.length }, storeOf)
  expect(processed).toEqual(Object.fromEntries(KEY_GROUPS.map((group) => [group, unconsumed])))
}
