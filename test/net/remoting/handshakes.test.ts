/** Goal: many handshakes at once leave turns of the event loop to other work, and all finish. */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { connect } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { Handshakes } from '../../../net/remoting/tls/handshakes.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { until } from '../../helpers/until.ts'

const CLIENT_COUNT = 50

/** Accepted sockets, each with the first bytes of its client's handshake. */
async function acceptClients() {
  const arrived = new Map<Socket, Buffer>()
  const server = createServer((socket) => {
    socket.once('data', (bytes: Buffer) => arrived.set(socket.pause(), bytes))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const clients = Array.from({ length: CLIENT_COUNT }, () =>
    connect({ host: '127.0.0.1', port, rejectUnauthorized: false }).on('error', () => undefined),
  )
  onTestFinished(() => {
    for (const socket of [...arrived.keys(), ...clients]) socket.destroy()
    server.close()
  })
  await until(() => arrived.size === CLIENT_COUNT)
  return arrived
}

test('a turn begins only some of the waiting handshakes, and none of a closed socket', async () => {
  await using issuer = await Issuer.make()
  const { certPath, keyPath } = await issuer.issue('broker')
  const options = { cert: await readFile(certPath), key: await readFile(keyPath) }
  const outcomes: string[] = []
  const handshakes = new Handshakes(
    { protocol: 'remoting', options, clientAuth: 'none' },
    { onSecure: () => outcomes.push('secure'), onFailed: (_socket, why) => outcomes.push(why) },
  )
  const arrived = await acceptClients()
  const sockets = [...arrived.keys()]
  for (const [socket, bytes] of arrived) handshakes.begin(socket, bytes)
  sockets.pop()!.destroy()

  await nextTurn()
  const answered = sockets.filter(({ bytesWritten }) => bytesWritten > 0)
  expect(answered.length).toBeGreaterThan(0)
  expect(answered.length).toBeLessThan(CLIENT_COUNT / 4)
  await until(() => outcomes.length >= sockets.length)
  expect(outcomes).toEqual(sockets.map(() => 'secure'))
})
