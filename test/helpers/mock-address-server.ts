import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { onTestFinished } from 'vitest'

export interface MockAddressServer {
  readonly url: string
  status: number
  body: string
  requestCount: number
}

/** RocketMQ's address server on loopback, until the test ends. */
export async function mockAddressServer(body: string): Promise<MockAddressServer> {
  const server = createServer((request, response) => {
    mock.requestCount += 1
    response.writeHead(request.url === '/rocketmq/nsaddr' ? mock.status : 404).end(mock.body)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/rocketmq/nsaddr`
  const mock: MockAddressServer = { url, status: 200, body, requestCount: 0 }
  return mock
}
