/** A cloud's switch for the PROXY protocol covers all ports, also the name server's. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, test } from 'vitest'
import { NameServer } from '../../../net/namesrv/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { parseAddress } from '../../../net/remoting/address.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'

async function isServedBehindProxy(address: string): Promise<boolean> {
  const header = JSON.stringify({ code: RequestCode.GET_BROKER_CLUSTER_INFO, flag: 0, opaque: 1 })
  const frame = Buffer.from(`00000000${header}`)
  frame.writeInt32BE(frame.length - 4, 0)
  frame.writeInt32BE(header.length, 4)
  const socket = connect(parseAddress(address))
  socket.write(Buffer.concat([Buffer.from('PROXY TCP4 192.0.2.7 192.0.2.1 4711 80\r\n'), frame]))
  const [first] = await Promise.race([once(socket, 'data'), once(socket, 'close')])
  socket.destroy()
  return Buffer.isBuffer(first)
}

test('a name server takes the header only from listed hosts, on all its ports', async () => {
  await using server = await NameServer.start({ port: 0, listeners: ['external:0'] })
  const addresses = [server.address, `127.0.0.1:${server.listenerPorts.get('external')}`]
  expect(await Promise.all(addresses.map(isServedBehindProxy))).toEqual([false, false])
  await server.configure({ proxyProtocolHosts: ['127.0.0.0/8'] })
  expect(await Promise.all(addresses.map(isServedBehindProxy))).toEqual([true, true])
})

test("the name server of a standalone follows its broker's setting", async () => {
  await using running = await RunningStandalone.start()
  expect(await isServedBehindProxy(running.server.nameServerAddress)).toBe(false)
  await using _change = await running.change({ proxyProtocolHosts: '127.0.0.1' })
  expect(await isServedBehindProxy(running.server.nameServerAddress)).toBe(true)
})
