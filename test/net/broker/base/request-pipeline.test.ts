/**
 * Goal: each request reaches its one handler, and no way leads past a check.
 * Method: a client that sends to a server with this pipeline.
 */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../../net/broker/base/broker-error.ts'
import { RequestPipeline } from '../../../../net/broker/base/request-pipeline.ts'
import type { HotRoute, RequestGuard, Route } from '../../../../net/broker/base/routes.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import {
  createRequest,
  createResponse,
  type RemotingCommand,
} from '../../../../net/remoting/remoting-command.ts'
import { RemotingServer } from '../../../../net/remoting/remoting-server.ts'
import { HotOutcome } from '../../../../net/remoting/request-routes.ts'
import { REQUEST_TIMEOUT_MS } from '../../../helpers/request-of.ts'

const CODE = 10
const REFUSED = 16
const route: Route = [CODE, (request) => createResponse(request, 0, { remark: 'decoded' })]

async function ask(pipeline: RequestPipeline, user: string): Promise<RemotingCommand> {
  const server = await RemotingServer.listen(
    { port: 0 },
    {
      route: (code) => pipeline.routes.get(code),
      hot: (frame, connection) => pipeline.hot(frame, connection),
    },
  )
  const client = new RemotingClient()
  try {
    const request = createRequest(CODE, { extFields: new Map([['user', user]]) })
    return await client.invoke(server.address, request, REQUEST_TIMEOUT_MS)
  } finally {
    await client.close()
    await server.close()
  }
}

function pipelineOf(
  capabilities: ConstructorParameters<typeof RequestPipeline>[0],
  guard?: RequestGuard,
) {
  return new RequestPipeline(capabilities, guard, (handler) => handler)
}

test('a frame goes to the byte handler first, and is decoded when that declines it', async () => {
  const seen: number[] = []
  const hotRoute: HotRoute = [
    CODE,
    ({ headerEnd, headerStart }) => {
      seen.push(headerEnd - headerStart)
      return HotOutcome.DECLINED
    },
  ]
  const pipeline = pipelineOf([{ routes: [route] }, { hotRoutes: [hotRoute] }, {}])
  expect(await ask(pipeline, 'anna')).toMatchObject({ code: 0, remark: 'decoded' })
  expect(seen).toHaveLength(1)
})

test('a check sees every request before all handlers, and refuses it with its code', async () => {
  const hotRoute: HotRoute = [CODE, () => expect.unreachable('nobody has checked this')]
  const pipeline = pipelineOf([{ routes: [route], hotRoutes: [hotRoute] }], {
    wouldPass: () => true,
    passes: () => false,
    check: ({ extFields }) => {
      if (extFields.get('user') !== 'anna') throw new BrokerError(REFUSED, 'no permission')
    },
  })
  expect(await ask(pipeline, 'anna')).toMatchObject({ code: 0, remark: 'decoded' })
  expect(await ask(pipeline, 'mallory')).toMatchObject({ code: REFUSED, remark: 'no permission' })
})

test('a code with two handlers is a mistake', () => {
  const rows = { routes: [route] }
  expect(() => pipelineOf([rows, rows])).toThrow('request code 10 has one handler')
})
