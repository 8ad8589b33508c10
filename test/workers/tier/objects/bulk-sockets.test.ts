import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { BulkSockets } from '../../../../workers/tier/objects/bulk-sockets.ts'

const HEAD = 'HTTP/1.1 206 Partial Content\r\nContent-Range: bytes 0-7/9\r\nContent-Length: 8\r\n'
const BODY = 'ab\r\n\r\ncd'

async function served(respond: (socket: Socket) => unknown, silenceMs = 60_000) {
  const accepted: Socket[] = []
  const server = createServer({ noDelay: true }, (socket) => {
    accepted.push(socket.on('data', () => respond(socket)).on('error', () => socket.destroy()))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/key`)
  const sockets = new BulkSockets(silenceMs, 60_000)
  onTestFinished(() => {
    sockets.close()
    server.close()
  })
  const get = async () => {
    let text = ''
    const isWhole = await sockets.get(url, { host: url.host }, (headers) => {
      text = `${headers['content-range']}: `
      return (chunk) => {
        text += chunk.toString()
      }
    })
    return isWhole && text
  }
  return { get, accepted }
}

test.each([1, 5, 1000])('reads responses in pieces of %i bytes, on kept sockets', async (size) => {
  const response = `${HEAD}\r\n${BODY}`
  const { get, accepted } = await served(async (socket) => {
    for (let at = 0; at < response.length; at += size) {
      socket.write(response.slice(at, at + size))
      await nextTick()
    }
  })
  const texts = [...(await Promise.all([get(), get()])), await get()]
  expect(texts).toEqual(Array(3).fill(`bytes 0-7/9: ${BODY}`))
  expect(accepted).toHaveLength(2)
})

test.each([
  ['an error', `HTTP/1.1 503 Slow Down\r\nContent-Length: 8\r\n\r\n${BODY}`],
  ['chunks', `${HEAD}Transfer-Encoding: chunked\r\n\r\n${BODY}`],
  ['no length', `HTTP/1.1 206 Partial Content\r\n\r\n${BODY}`],
  ['a short body', `${HEAD}\r\nab`],
  ['a long body', `${HEAD}\r\n${BODY}x`],
  ['an endless head', `${HEAD}x: ${'x'.repeat(40_000)}\r\n\r\n${BODY}`],
])('declines %s', async (_, response) => {
  const { get } = await served((socket) => socket.end(response))
  expect(await get()).toBe(false)
})

test('gives up on a silent server', async () => {
  const { get } = await served((socket) => socket.write(HEAD), 20)
  await expect(get()).rejects.toThrow('no response for 20 ms')
})
