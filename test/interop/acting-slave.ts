/**
 * A slave stands in for its master: a delayed message comes in time through another group, and the
 * master takes over the offsets that RocketMQ's consumer has committed at the slave.
 */
import { existsSync } from 'node:fs'
import { cp, readFile } from 'node:fs/promises'
import { expect } from 'vitest'
import { NameServer } from '../../net/namesrv/index.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { isLong } from '../helpers/crash-lane.ts'
import type { LocalGroup } from '../helpers/replicas/local-group.ts'
import { pullFields, sendFields } from '../helpers/running-standalone.ts'
import type { Side } from './cluster.ts'
import { asPeer, interopGroup } from './elected-group.ts'
import { startCluster } from './lane.ts'
import { awaitRoute } from './routes.ts'
import { borrowToolbox } from './shared-toolbox.ts'
import { waitFor } from './wait-for.ts'

const { PULL_MESSAGE, QUERY_CONSUMER_OFFSET, SEND_MESSAGE_V2 } = RequestCode
export const ACTING_TIMEOUT_MS = 360_000
/** RocketMQ's slave copies the topics after a minute. Only `--long` waits for that. */
const WAIT = { timeout: 90_000, interval: 100 }
const MESSAGE_COUNT = 20
export const COMMITTED_OFFSET = String(MESSAGE_COUNT + 1)
const QUEUE_IDS = [0, 1, 2, 3]
const DELAY_MS = 8_000
const SETTINGS = [
  'enableSlaveActingMaster=true',
  'enableRemoteEscape=true',
  `messageDelayLevel=1s ${DELAY_MS / 1000}s`,
]
/** With less than two replicas, RocketMQ's master takes nothing over. */
const JAVA_SETTINGS = [...SETTINGS, 'totalReplicas=2', 'slaveReadEnable=true']

/** Gives the slave the topics of its master before its start, as after an earlier run. */
async function copyTopics(group: LocalGroup): Promise<void> {
  const source = group.path('master', 'config/topics.json')
  const isSaved = async () => existsSync(source) && (await readFile(source)).includes('"T"')
  await waitFor('saved topic', isSaved)
  await cp(source, group.path('slave', 'config/topics.json'))
}

/** All messages of topic T, as bytes. */
async function messagesAt(group: LocalGroup, name: string): Promise<string> {
  const answers = QUEUE_IDS.map((queueId) =>
    group.ask(name, PULL_MESSAGE, pullFields('T', { queueId })),
  )
  return (await Promise.all(answers)).map(({ body }) => body.toString()).join()
}

/** @returns the offset that the master knows after its return: {@link COMMITTED_OFFSET} */
export async function actForMaster(sides: {
  readonly master: Side
  readonly slave: Side
}): Promise<string | undefined> {
  await using server = await NameServer.start({
    port: 0,
    supportActingMaster: true,
    notifyMinBrokerIdChanged: true,
  })
  const nameServer = server.address
  await using group = interopGroup({ nameServer })
  const start = (name: string, side: Side, more: readonly string[] = []) => {
    const kind = asPeer((options) => startCluster(side, options))
    return group.start(name, kind, [...(side === 'java' ? JAVA_SETTINGS : SETTINGS), ...more])
  }
  const send = (name: string, body: string, more = {}) =>
    group.ask(name, SEND_MESSAGE_V2, sendFields('T', more), Buffer.from(body))
  const other = await start('other', 'agena', ['brokerName=interop-b'])
  await send('other', 'first')
  const master = await start('master', sides.master)
  for (let count = 1; count <= MESSAGE_COUNT; count += 1) await send('master', `message ${count}`)
  if (sides.slave === 'java' && !isLong) await copyTopics(group)
  const slave = await start('slave', sides.slave, ['brokerRole=SLAVE', 'brokerId=1'])
  await expect.poll(() => messagesAt(group, 'slave'), WAIT).toContain(`message ${MESSAGE_COUNT}`)
  await awaitRoute(nameServer, 'T', [other, master, slave])

  const sentMs = Date.now()
  await send('master', 'late', { i: 'DELAY\u00012\u0002' })
  await send('master', 'last')
  await expect.poll(() => messagesAt(group, 'slave'), WAIT).toContain('last')
  await group.kill('master')
  await expect.poll(() => messagesAt(group, 'other'), WAIT).toContain('late')
  expect(Date.now() - sentMs).toBeGreaterThanOrEqual(DELAY_MS)

  await using toolbox = await borrowToolbox()
  const request = { nameServer, group: 'readers', topic: 'T' }
  const { consumer = '' } = await toolbox.startConsumer(request)
  const count = MESSAGE_COUNT + ['first', 'late', 'last'].length
  const wait = { count, timeoutMs: 30_000, quietMs: 500 }
  expect(await toolbox.awaitMessages(consumer, wait)).toHaveLength(count)
  // It commits its offsets at the end.
  await toolbox.stopConsumer(consumer)

  await start('master', sides.master)
  const queue = { consumerGroup: 'readers', topic: 'T', queueId: 0 }
  return (await group.ask('master', QUERY_CONSUMER_OFFSET, queue)).extFields.get('offset')
}
