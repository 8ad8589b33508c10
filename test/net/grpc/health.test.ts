/**
 * Goal: a load balancer learns without credentials whether a broker serves clients.
 * Method: grpc-js, with the bytes of `grpc.health.v1` written out.
 */
import { once } from 'node:events'
import { Client, credentials, status } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { NameServer } from '../../../net/namesrv/index.ts'
import { BrokerPair } from '../../helpers/broker-pair.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { GrpcClient } from './grpc-client.ts'

const [SERVING, NOT_SERVING, SERVICE_UNKNOWN] = ['0801', '0802', '0803']
const PATH = '/grpc.health.v1.Health'

const encode = (name: string) => Buffer.concat([Buffer.of(0x0a, name.length), Buffer.from(name)])
const decode = (bytes: Buffer) => bytes.toString('hex')

function start(): Promise<RunningStandalone> {
  const password = { accessKey: 'admin', secretKey: 'secret' }
  return RunningStandalone.start({
    accessControl: 'enforce',
    initAuthenticationUser: password,
    innerClientCredentials: password,
    // The next look at the disk would find room again.
    store: { cleanResourceIntervalMs: 3_600_000 },
  })
}

function connect({ grpcPort }: { readonly grpcPort: number }) {
  const options = { 'grpc.enable_http_proxy': 0 }
  const client = new Client(`127.0.0.1:${grpcPort}`, credentials.createInsecure(), options)
  onTestFinished(() => client.close())
  const check = (name: string) =>
    new Promise((resolve) => {
      client.makeUnaryRequest(`${PATH}/Check`, encode, decode, name, (error, response) => {
        resolve(error?.code ?? response)
      })
    })
  const watch = (name: string) => {
    const seen: string[] = []
    const stream = client.makeServerStreamRequest(`${PATH}/Watch`, encode, decode, name)
    stream.on('data', (one: string) => seen.push(one))
    return { seen, ended: once(stream, 'error') }
  }
  return { check, watch }
}

test('a broker serves while it only rejects sends, but not after a failure', async () => {
  await using broker = await start()
  const { check, watch } = connect(broker.server.broker)
  const { seen } = watch('')
  await expect.poll(() => seen[0]).toBe(SERVING)
  expect(await check('apache.rocketmq.v2.MessagingService')).toBe(SERVING)
  expect(await check('another')).toBe(status.NOT_FOUND)
  const { log } = broker.server.broker.store
  // A change of settings also authenticates all open calls again.
  await broker.server.configure({ brokerPermission: 4 })
  log.reportShortage(new StoreError('STORE_SPACE_SHORT', 'not enough free disk space'))
  expect(await check('')).toBe(SERVING)
  log.refuse(new StoreError('STORE_IO_FAILED', 'cannot write'))
  expect(await check('')).toBe(NOT_SERVING)
  await expect.poll(() => seen.at(-1)).toBe(NOT_SERVING)
})

test('a slave serves for as long as it can forward calls to its master', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  await using pair = new BrokerPair(nameServer.address)
  await pair.startMaster()
  const { check } = connect(await pair.startSlave())
  using client = new GrpcClient(`127.0.0.1:${pair.slave.grpcPort}`)
  const outcomes = async () => [await check(''), (await client.send('Orders', 'x')).status.code]
  await expect.poll(outcomes).toEqual([SERVING, 'OK'])
  await pair.master.close()
  await expect.poll(outcomes).toEqual([NOT_SERVING, 'HA_NOT_AVAILABLE'])
  await pair.slave.lead()
  await expect.poll(outcomes).toEqual([SERVING, 'OK'])
})

test('a watch repeats its status, and ends when the broker stops', async () => {
  using clock = new TestClock()
  await using broker = await start()
  const { watch } = connect(broker.server.broker)
  const [own, other] = [watch(''), watch('another')]
  await expect.poll(() => [own.seen[0], other.seen[0]]).toEqual([SERVING, SERVICE_UNKNOWN])
  await clock.skip(30_000)
  await expect.poll(() => own.seen[1]).toBe(SERVING)
  await broker.server.close()
  expect(await own.ended).toMatchObject([{ code: status.UNAVAILABLE }])
  await expect.poll(() => own.seen.at(-1)).toBe(NOT_SERVING)
})
