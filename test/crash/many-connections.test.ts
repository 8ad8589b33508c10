/**
 * Opens more connections than the broker may have files. It must refuse them and log why, serve the
 * others, and still be able to open its next segment.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { expect, test } from 'vitest'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { parseAddress } from '../../net/remoting/address.ts'
import { pullFields, sendFields } from '../helpers/running-standalone.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { KilledBroker, SMALL_FILES } from './kills/killed-broker.ts'

const FILES_MAX = 512
const SOCKETS = 800
const BODY_BYTES = 60_000
/** Fills three segments. */
const SENDS = 50
const WAITING_PULL = pullFields('T', {
  queueOffset: 40,
  sysFlag: 2 | 4,
  suspendTimeoutMillis: 10_000,
})

async function openMany(address: string): Promise<Socket[]> {
  const { host, port } = parseAddress(address)
  const sockets: Socket[] = []
  for (let count = 0; count < SOCKETS; count += 1) {
    const socket = connect(port, host)
    socket.on('error', () => undefined)
    await once(socket, 'connect')
    // The beginning of a frame, which never gets complete.
    socket.write(Buffer.of(0, 0, 1))
    sockets.push(socket)
  }
  return sockets
}

test('serves its clients while others open too many connections', async () => {
  using folder = temporaryFolder('connections')
  const under = ['sh', '-c', `ulimit -n ${FILES_MAX}; exec "$@"`, '--']
  const broker = await KilledBroker.start(folder.path, SMALL_FILES, { under })
  const send = () =>
    broker.ask(RequestCode.SEND_MESSAGE_V2, sendFields('T'), Buffer.alloc(BODY_BYTES))
  const sockets: Socket[] = []
  try {
    expect((await send()).code).toBe(0)
    sockets.push(...(await openMany(broker.address)), ...(await openMany(broker.nameServer)))
    await broker.process.printed(/a connection was rejected, \d+ are open/)
    for (let count = 1; count < SENDS; count += 1) expect((await send()).code).toBe(0)
    expect(await broker.endOf('T', 0)).toBe(SENDS)
    const pulled = await broker.ask(RequestCode.PULL_MESSAGE, WAITING_PULL)
    expect(pulled.code).toBe(0)
    for (const socket of sockets.splice(0)) socket.destroy()
    // After that, the broker accepts new connections.
    await expect
      .poll(() =>
        broker.askAside(RequestCode.GET_BROKER_RUNTIME_INFO, {}).then(
          ({ code }) => code,
          () => -1,
        ),
      )
      .toBe(0)
  } finally {
    for (const socket of sockets) socket.destroy()
    await broker.kill()
  }
})
