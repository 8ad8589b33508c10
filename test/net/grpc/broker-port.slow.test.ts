/**
 * Goal: the port of the remoting protocol serves gRPC by the rules of the gRPC port, and its
 * clients need no other port.
 * Method: brokers in this process, and raw gRPC calls.
 */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { Duplex } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect as connectSecurely } from 'node:tls'
import { expect, test } from 'vitest'
import { parseAddress } from '../../../net/remoting/address.ts'
import { BrokerGroup } from '../../helpers/broker-group.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { createTopic, storedIn } from './broker-setup.ts'
import { bodiesOf, type ClientOptions, type Decoded, GrpcClient } from './grpc-client.ts'

const ANY_CERTIFICATE = { tls: { rejectUnauthorized: false } }

/** The status of a send; undefined when the connection is rejected. */
async function sendTo(address: string, options: ClientOptions = {}): Promise<string | undefined> {
  using client = new GrpcClient(address, options)
  const call = client.start('QueryRoute', { topic: { name: 'Orders' } })
  if ((await call.ended).status === -1) return undefined
  return (await client.send('Orders', 'order')).status.code
}

async function addressesAt(client: GrpcClient): Promise<string[]> {
  const { messageQueues } = await client.route('Orders', 'JAVA')
  const all = messageQueues.flatMap(({ broker }: Decoded) => broker.endpoints.addresses)
  return [...new Set<string>(all.map(({ host, port }: Decoded) => `${host}:${port}`))]
}

test('plain and encrypted gRPC clients share the port with remoting clients', async () => {
  await using broker = await RunningStandalone.start()
  const topic = await createTopic(broker, 'NORMAL', { readQueueNums: 1, writeQueueNums: 1 })
  const large = 'x'.repeat(500_000)
  for (const options of [{}, ANY_CERTIFICATE]) {
    using client = new GrpcClient(broker.server.brokerAddress, options)
    await client.send(topic, large)
    expect(bodiesOf(await client.receive('G', topic))).toEqual([large])
  }
  expect(bodiesOf(await storedIn(broker, topic))[0]).toBe(large)
})

test('a handshake may arrive in pieces', async () => {
  await using broker = await RunningStandalone.start()
  const plain = connect({ ...parseAddress(broker.server.brokerAddress), noDelay: true })
  const writeSlowly = async (bytes: Buffer): Promise<void> => {
    for (const part of [bytes.subarray(0, 2), bytes.subarray(2, 99), bytes.subarray(99)]) {
      await sleep(20, plain.write(part))
    }
  }
  let written = Promise.resolve()
  const socket = new Duplex({
    read: () => undefined,
    write(bytes: Buffer, _encoding, done) {
      written = written.then(() => writeSlowly(bytes))
      done()
    },
  })
  plain.on('data', (bytes) => socket.push(bytes))
  const secure = connectSecurely({ socket, ALPNProtocols: ['h2'], rejectUnauthorized: false })
  await once(secure, 'secureConnect')
  expect(secure.alpnProtocol).toBe('h2')
  secure.destroy()
  plain.destroy()
})

test.each([
  ['nothing', ''],
  ['half a handshake', '\x16\x03\x01\x01\x00\x01'],
])('a client that sends %s is disconnected', async (_, text) => {
  await using broker = await RunningStandalone.start({ idleMs: 1000 })
  const socket = connect(parseAddress(broker.server.brokerAddress))
  socket.write(text)
  expect(await once(socket.resume(), 'close')).toEqual([false])
})

test.each([
  [{ grpcServerEnable: false }, [undefined, undefined]],
  [{ tls: { serverMode: 'disabled' } }, ['OK', undefined]],
] as const)('the port obeys %j', async (settings, expected) => {
  await using broker = await RunningStandalone.start(settings)
  const { brokerAddress } = broker.server
  const results = [await sendTo(brokerAddress), await sendTo(brokerAddress, ANY_CERTIFICATE)]
  expect(results).toEqual(expected)
})

test('the port obeys mutual TLS', async () => {
  await using issuer = await Issuer.make()
  const own = await issuer.issue('broker', { alternative: 'IP:127.0.0.1' })
  await using broker = await RunningStandalone.start({
    tls: {
      serverMode: 'enforcing',
      serverClientAuth: 'require',
      serverCertPath: own.certPath,
      serverKeyPath: own.keyPath,
      serverTrustCertPath: issuer.caPath,
      clientCertPath: own.certPath,
      clientKeyPath: own.keyPath,
      clientTrustCertPath: issuer.caPath,
    },
  })
  const [ca, cert, key] = [issuer.caPath, own.certPath, own.keyPath].map((one) => readFileSync(one))
  const send = (options: ClientOptions) => sendTo(broker.server.brokerAddress, options)
  const results = await Promise.all([{}, { tls: { ca } }, { tls: { ca, cert, key } }].map(send))
  expect(results).toEqual([undefined, undefined, 'OK'])
})

test('a route names the kind of port that its client has come to', async () => {
  await using first = await RunningStandalone.start({ brokerName: 'a' })
  const namesrvAddresses = [first.server.nameServerAddress]
  await using second = await RunningStandalone.start({ brokerName: 'b', namesrvAddresses })
  for (const broker of [first, second]) await createTopic(broker, 'NORMAL', { topic: 'Orders' })
  for (const kind of ['brokerAddress', 'grpcAddress'] as const) {
    using client = new GrpcClient(first.server[kind])
    await expect.poll(() => addressesAt(client)).toEqual([first.server[kind], second.server[kind]])
  }
})

test('replicas are listed by this port, and keep it in a new role', {
  timeout: 90_000,
}, async () => {
  await using group = await BrokerGroup.start()
  const ask = (code: number, fields = {}) => group.ask(group.master, code, fields)
  await createTopic({ ask }, 'NORMAL', { topic: 'Orders' })
  const all = [...group.brokers.values()].map(({ address }) => address)
  using relayed = new GrpcClient(group.broker(group.slaves[0]).address)
  await expect.poll(() => addressesAt(relayed), { timeout: 20_000 }).toEqual(all)

  await group.elect(group.slaves[0]!)
  for (const address of all) {
    await expect.poll(() => sendTo(address), { timeout: 20_000 }).toBe('OK')
  }
})
