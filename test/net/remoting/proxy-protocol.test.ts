/** Goal: which PROXY headers name a client, and which end the connection, in reads of any size. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { describe, expect, test } from 'vitest'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { peerOf } from '../../../net/remoting/client-socket.ts'
import { ProxyHeaderReader } from '../../../net/remoting/proxy-protocol.ts'

const v1 = (words: string) => `PROXY ${words}\r\n`
const v2 = (hex: string) =>
  `\r\n\r\n\0\r\nQUIT\n${Buffer.from(hex.replaceAll(' ', ''), 'hex').toString('latin1')}`
const V1 = v1('TCP4 192.0.2.7 192.0.2.1 4711 80')
const TCP4 = 'c0000207 c0000201 1267 0050'
const TCP6 = `20010db8${'0'.repeat(23)}7 ${'0'.repeat(31)}1 1267 0050`

describe.for([1, 7, 1000])('in reads of %i bytes', (readBytes) => {
  /** @returns the peer and its bytes, or the reason for its rejection */
  async function read(text: string, hosts = ['127.0.0.0/8']): Promise<string> {
    await using server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
    const [socket] = (await once(server, 'connection')) as [Socket]
    const balancer = peerOf(socket)
    let [rest, warning] = ['', '']
    const log = new LimitedLogger({ ...silentLogger, warn: (line) => (warning = line) })
    const reader = new ProxyHeaderReader(socket, hosts, log)
    const reused = Buffer.alloc(readBytes)
    for (let at = 0; at < text.length && !socket.destroyed; at += readBytes) {
      const length = reused.write(text.slice(at), 'latin1')
      rest += reader.strip(reused.subarray(0, length)).toString('latin1')
    }
    const result = socket.destroyed ? warning : `${peerOf(socket)} ${rest}`
    for (const one of [client, socket]) one.destroy()
    return result.replace(balancer, 'balancer')
  }

  test.each([
    [V1, '192.0.2.7:4711'],
    [v1('TCP6 2001:DB8:0::7 ::1 4711 80'), '[2001:db8::7]:4711'],
    [v1('TCP6 ::ffff:c000:207 ::1 4711 80'), '192.0.2.7:4711'],
    [v1('UNKNOWN'), 'balancer'],
    [v1('UNKNOWN '.padEnd(99, 'x')), 'balancer'],
    [v2(`21 11 000c ${TCP4}`), '192.0.2.7:4711'],
    [v2(`21 11 0010 ${TCP4} 04 0001 00`), '192.0.2.7:4711'],
    [v2(`21 21 0024 ${TCP6}`), '[2001:db8::7]:4711'],
    [v2(`20 11 000c ${TCP4}`), 'balancer'],
    [v2('21 00 0000'), 'balancer'],
  ])('%j names %s, only once, and only from a listed host', async (header, peer) => {
    const second = v1('TCP4 192.0.2.66 192.0.2.1 1 80')
    expect(await read(header + second)).toBe(`${peer} ${second}`)
    for (const hosts of [[], ['192.0.2.0/24']]) {
      expect(await read(header, hosts)).toMatch(/^balancer is rejected: .* proxyProtocolHosts/)
    }
  })

  test.each(['PRI * HTTP/2.0', '\r\n\r\n\0\0', `\0${V1}`])('%j is no header', async (text) => {
    expect(await read(text)).toBe(`balancer ${text}`)
  })

  test.each([
    v1('TCP4 ::1 ::1 1 1'),
    v1('TCP4 192.0.2.256 192.0.2.1 1 1'),
    v1('TCP4 192.0.2.7 192.0.2.1 65536 1'),
    v1('TCP4 192.0.2.7 192.0.2.1 1'),
    v1('UNKNOWN '.padEnd(100, 'x')),
    v2(`31 11 000c ${TCP4}`),
    v2(`21 12 000c ${TCP4}`),
    v2(`21 11 000b ${TCP4}`),
    v2(`21 21 000c ${TCP4}`),
  ])('%j is malformed', async (header) => {
    expect(await read(header)).toBe('balancer is rejected: its PROXY header is malformed')
  })
})
