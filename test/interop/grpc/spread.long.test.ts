/**
 * Goal: Apache's clients work when a load balancer spreads their calls over all shards.
 * Method: two brokers that advertise the same HTTP/2 proxy. It alternates the calls of each method.
 */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect, createSecureServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { NameServer } from '../../../net/namesrv/index.ts'
import { BrokerPair } from '../../helpers/broker-pair.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { GrpcClient } from '../../net/grpc/grpc-client.ts'
import { describeWithJava } from '../lane.ts'
import { languages, obstacleOf, startClientProcess } from './client-programs.ts'
import { Driver, GrpcProducer, GrpcSimpleConsumer } from './driver.ts'

const topic = 'Orders'
const ignore = (): void => undefined

/** Each call gets a connection of its own, as in nginx. @returns its address */
async function startBalancer(targets: readonly string[], issuer: Issuer): Promise<string> {
  const turns = new Map<string, number>()
  const { certPath, keyPath } = await issuer.issue('proxy', { alternative: 'DNS:localhost' })
  const [cert, key] = [certPath, keyPath].map((path) => readFileSync(path))
  const server = createSecureServer({ cert, key })
  server.on('stream', (near: ServerHttp2Stream, headers) => {
    const kind = [headers[':path'], headers['x-mq-client-id']].join()
    const turn = turns.get(kind) ?? 0
    turns.set(kind, turn + 1)
    const session = connect(`http://${targets[turn % targets.length]}`).on('error', ignore)
    const far = session.request(headers).on('error', () => near.destroy())
    let trailers: object = { 'grpc-status': '14' }
    near.on('error', ignore).on('close', () => session.destroy())
    near.on('wantTrailers', () => near.sendTrailers({ ...trailers })).pipe(far)
    far.on('trailers', (given) => (trailers = given))
    far.on('response', (given) => {
      if (near.destroyed || near.closed) return
      near.respond(given, { waitForTrailers: true })
      far.pipe(near)
    })
  })
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `localhost:${(server.address() as AddressInfo).port}`
}

describeWithJava('behind a load balancer', () => {
  test.for(languages)('%s commits, is checked and consumes', async (language, { skip }) => {
    skip(obstacleOf(language) !== undefined, obstacleOf(language))
    const targets: string[] = []
    await using issuer = await Issuer.make()
    const endpoints = await startBalancer(targets, issuer)
    await using nameServer = await NameServer.start({ port: 0 })
    const shared = [
      `grpcAdvertisedAddresses=localhost=${endpoints}`,
      'transactionCheckInterval=1000',
    ]
    await using a = new BrokerPair(nameServer.address, [...shared, 'brokerName=a'])
    await using b = new BrokerPair(nameServer.address, [...shared, 'brokerName=b'])
    for (const one of [a, b]) targets.push(`127.0.0.1:${(await one.startMaster()).grpcPort}`)
    using toA = new GrpcClient(targets[0])
    using toB = new GrpcClient(targets[1])
    for (const client of [toA, toB]) await client.send(topic, 'first')
    for (const client of [toA, toB]) {
      await expect.poll(async () => (await client.route(topic)).messageQueues).toHaveLength(8)
    }

    using folder = temporaryFolder('spread')
    const driver = new Driver(await startClientProcess(language, folder.path, issuer.caPath))
    await using _driver = { [Symbol.asyncDispose]: () => driver.kill() }
    const connection = { endpoints, tls: true, requestTimeoutMs: 30_000, topics: [topic] }
    const sender = driver.newClient(({ body }) => (body === 'checked' ? 'COMMIT' : 'UNKNOWN'))
    await sender('startProducer', connection)
    const producer = new GrpcProducer(sender)
    const begin = (body: string) => producer.begin({ topic, body })
    const halves = [await begin('committed'), await begin('committed')]
    // In this order, each commit comes to the other broker.
    for (const half of halves.toReversed()) await producer.end(half, 'COMMIT')
    await Promise.all(['checked', 'checked'].map(begin))

    const reader = driver.newClient()
    const subscription = { group: 'G', expression: '*', isSql: false, awaitMs: 1000 }
    await reader('startSimpleConsumer', { ...connection, ...subscription })
    const bodies = (await new GrpcSimpleConsumer(reader).consume(6)).map(({ body }) => body)
    expect(bodies.toSorted().join()).toBe('checked,checked,committed,committed,first,first')
  })
})
