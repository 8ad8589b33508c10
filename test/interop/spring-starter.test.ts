/**
 * An application with the RocketMQ Spring Boot starter, as a least-privileged user over TLS. The
 * starter for Spring Boot 2 brings the Java client 4.9.3, the one for Spring Boot 3 brings 5.3.2.
 */
import { delimiter, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { JavaProcess } from '../../scripts/java/java-process.ts'
import { compileJava, resolveJars } from '../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { rotating } from '../helpers/rotation.ts'
import { startAgena } from './agena-peers.ts'
import type { Cluster } from './cluster.ts'
import { describeWithJava, makeScratch, type Scratch } from './lane.ts'
import { Security } from './security.ts'

const SOURCES = join(packageRoot, 'test/interop/spring')
/** Includes Maven's downloads. */
const TEST_TIMEOUT_MS = 600_000
const RUN_TIMEOUT_MS = 180_000
const RESULT = 'result: '
const SETTINGS = {
  autoCreateTopicEnable: 'false',
  traceTopicEnable: 'true',
  messageDelayLevel: '1s 1s 1s 1s',
  transactionTimeOut: '1000',
  transactionCheckInterval: '1000',
}

const STEPS = ['step 0', 'step 1', 'step 2']
const ORDERS = ['同步 🎁', 'async', 'one-way', 'batch 1', 'batch 2', 'delayed', 'retried']
const COMMITTED = ['transaction COMMIT', 'transaction UNKNOWN']
const EXPECTED = [
  ...[...ORDERS, ...COMMITTED].map((note) => `consumed 1871234567890123457 ${note}`),
  ...STEPS,
  'acknowledged SEND_OK',
  'polled [entry]',
  'reply 龙井茶 ¥99',
  'found by key true',
  'found by id paid',
  'rejected true',
]

let scratch: Scratch
let security: Security
let cluster: Cluster

async function createTopic(topicName: string): Promise<void> {
  const queues = { readQueueNums: 2, writeQueueNums: 2, perm: 6, order: false }
  const flags = { topicFilterType: 'SINGLE_TAG', topicSysFlag: 0 } as const
  await security.admin(cluster).topics.save(cluster.broker, { topicName, ...queues, ...flags })
}

async function startShop(project: string): Promise<JavaProcess> {
  const shop = `shop-${project}`
  const { accessKey, secretKey } = await security.createUser(cluster, shop)
  for (const name of ['orders', 'steps', 'audit', 'prices']) await createTopic(`${shop}-${name}`)
  const jars = await resolveJars(join(SOURCES, project, 'pom.xml'))
  // Spring Boot 2 cannot read the class files of Java 25.
  const classes = await compileJava(join(SOURCES, 'src'), jars, ['--release', '17'])
  const clients = ['producer', 'consumer', 'pull-consumer'].flatMap((client) => [
    [`rocketmq.${client}.access-key`, accessKey],
    [`rocketmq.${client}.secret-key`, secretKey],
    [`rocketmq.${client}.tls-enable`, 'true'],
  ])
  // The starter 2.2 configures the pull consumer as `consumer`.
  const pulling = ['consumer', 'pull-consumer'].flatMap((client) => [
    [`rocketmq.${client}.group`, `${shop}-auditors`],
    [`rocketmq.${client}.topic`, `${shop}-audit`],
  ])
  const properties = {
    ...security.javaProperties,
    ...Object.fromEntries([...clients, ...pulling]),
    shop,
    'tls.enable': 'true',
    'spring.main.banner-mode': 'off',
    'logging.level.root': 'error',
    'rocketmq.name-server': cluster.nameServer,
    'rocketmq.client.rebalance.waitInterval': '1000',
    'rocketmq.producer.group': `${shop}-cashiers`,
    'rocketmq.producer.send-message-timeout': '60000',
    'rocketmq.producer.enable-msg-trace': 'true',
  }
  return new JavaProcess(
    { classPath: [classes, jars].join(delimiter) },
    { mainClass: 'agena.shop.ShopApplication', scratch: join(scratch.path, shop), properties },
  )
}

function resultsIn(lines: readonly string[]): string[] {
  return lines.filter((line) => line.startsWith(RESULT)).map((line) => line.slice(RESULT.length))
}

describeWithJava('the Spring Boot starter', () => {
  beforeAll(async () => {
    scratch = await makeScratch('spring')
    security = await Security.open()
    const settings = { ...SETTINGS, ...security.brokerSettings }
    cluster = await startAgena({ scratch: scratch.path, settings })
    await createTopic('Payroll')
  })
  afterAll(async () => {
    await security[Symbol.asyncDispose]()
    await cluster.kill()
    await scratch[Symbol.asyncDispose]()
  })

  test.concurrent.each(rotating(['boot-2', 'boot-3']))(
    'sends and consumes in every way with %s',
    async (project) => {
      const shop = await startShop(project)
      try {
        const isDone = (lines: readonly string[]) =>
          new Set(resultsIn(lines)).size >= EXPECTED.length
        await shop.waitUntil(isDone, RUN_TIMEOUT_MS)
      } finally {
        await shop.kill()
      }
      const results = [...new Set(resultsIn(shop.lines))]
      expect(results.toSorted()).toEqual(EXPECTED.toSorted())
      expect(results.filter((result) => STEPS.includes(result))).toEqual(STEPS)
    },
    TEST_TIMEOUT_MS,
  )
})
