/** Agena's slave of a RocketMQ master deletes nothing while that has a compacted topic. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Health } from '../../net/protocol/health.ts'
import { decodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { callAgena } from '../helpers/called-agena.ts'
import { problemCodes } from '../helpers/problem-codes.ts'
import { type Fields, REQUEST_TIMEOUT_MS, requestOf } from '../helpers/request-of.ts'
import { sendFields } from '../helpers/running-standalone.ts'
import { createTopic } from '../net/grpc/broker-setup.ts'
import type { Cluster, PeerOptions, Side } from './cluster.ts'
import { describeWithJava, makeScratch, startCluster } from './lane.ts'

const SLAVE = {
  brokerRole: 'SLAVE',
  brokerId: '1',
  fileReservedTime: '0',
  cleanResourceInterval: '50',
}
const COMPACTING = { enableCompaction: 'true', compactionMappedFileSize: '4194304' }
const FIRST_SEGMENT = '0'.repeat(20)

async function start(side: Side, options: Omit<PeerOptions, 'scratch'>): Promise<Cluster> {
  const scratch = await makeScratch(`compacted-${side}`)
  onTestFinished(async () => scratch[Symbol.asyncDispose]())
  const cluster = await startCluster(side, { ...options, scratch: scratch.path })
  onTestFinished(() => cluster.kill())
  return cluster
}

describeWithJava('a compacted topic of the master', () => {
  test("holds the slave's log and fails its health, until it is deleted", async () => {
    await using client = new RemotingClient({})
    const asker =
      ({ broker }: Cluster) =>
      (code: number, fields: Fields = {}, body?: Buffer) =>
        client.invoke(broker, requestOf(code, fields, body), REQUEST_TIMEOUT_MS)
    const master = await start('java', { settings: COMPACTING })
    const slave = await start('agena', { nameServer: master.nameServer, settings: SLAVE })
    const [askMaster, askSlave] = [asker(master), asker(slave)]
    const checks = async () =>
      decodeBody(Health, (await askSlave(RequestCode.GET_HEALTH)).body).checks
    const problems = async () => problemCodes(await checks())
    const segments = () => readdirSync(join(slave.dataDirectory, 'commitlog'))
    await expect.poll(problems).toEqual([])

    const attributes = '+cleanup.policy=COMPACTION'
    const topic = await createTopic({ ask: askMaster }, 'NORMAL', { attributes })
    await expect.poll(problems).toEqual(['TOPIC_UNSUPPORTED'])
    expect(await callAgena(['health', '-n', master.nameServer, '--json'])).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining('TOPIC_UNSUPPORTED'),
    })
    for (const key of ['a', 'b', 'c']) {
      const fields = sendFields(topic, { i: `KEYS\u0001${key}\u0002` })
      const sent = await askMaster(RequestCode.SEND_MESSAGE_V2, fields, Buffer.alloc(600_000))
      expect(sent.code).toBe(0)
    }
    const expire = () => askSlave(RequestCode.DELETE_EXPIRED_COMMITLOG)
    await expect
      .poll(() => expire().then(checks))
      .toContainEqual(
        expect.objectContaining({ text: expect.stringContaining('unsupported topics') }),
      )
    expect(segments()).toContain(FIRST_SEGMENT)

    await askMaster(RequestCode.DELETE_TOPIC_IN_BROKER, { topic })
    await expect.poll(problems).toEqual([])
    await expect.poll(() => expire().then(segments)).not.toContain(FIRST_SEGMENT)
  }, 180_000)
})
