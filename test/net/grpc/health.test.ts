/**
 * Goal: a load balancer learns without credentials whether a broker serves clients.
 * Method: grpc-js, with the bytes of `grpc.health.v1` written out.
 */
import { once } from 'node:events'
import { Client, credentials, status } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { TestClock } from '../../helpers/test-clock.ts'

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

function connect({ server }: RunningStandalone) {
  const options = { 'grpc.enable_http_proxy': 0 }
  const client = new Client(server.grpcAddress!, credentials.createInsecure(), options)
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
  const { check, watch } = connect(broker)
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

test('a watch repeats its status, and ends when the broker stops', async () => {
  using clock = new TestClock()
  await using broker = await start()
  const { watch } = connect(broker)
  const [own, other] = [watch(''), watch('another')]
  await expect.poll(() => [own.seen[0], other.seen[0]]).toEqual([SERVING, SERVICE_UNKNOWN])
  await clock.skip(30_000)
  await expect.poll(() => own.seen[1]).toBe(SERVING)
  await broker.server.close()
  expect(await own.ended).toMatchObject([{ code: status.UNAVAILABLE }])
  await expect.poll(() => own.seen.at(-1)).toBe(NOT_SERVING)
})
