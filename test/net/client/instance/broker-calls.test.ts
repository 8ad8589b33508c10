/** Goal: a broker that hangs is noticed, and calls to it can be ended at any time. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { BrokerCalls } from '../../../../net/client/instance/broker-calls.ts'
import { ClientLog } from '../../../../net/client/instance/client-log.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { createRequest, createResponse } from '../../../../net/remoting/remoting-command.ts'
import { FakePeer } from '../../../helpers/fake-cluster.ts'

const LONG_MS = 20_000
const QUIET = { info: () => undefined, warn: () => undefined, error: () => undefined }
const ASK = RequestCode.GET_MAX_OFFSET

let broker: FakePeer
let remoting: RemotingClient
let silentCount: number

beforeEach(async () => {
  broker = new FakePeer('broker')
  broker.on(RequestCode.HEART_BEAT, (request) => createResponse(request, 0))
  broker.on(ASK, () => Promise.withResolvers<RemotingCommand>().promise)
  await broker.listen()
  remoting = new RemotingClient({ logger: QUIET })
  silentCount = 0
})

afterEach(async () => {
  await remoting.destroy(new Error('the test is over'))
  await broker.stop()
})

function open(client: RemotingClient): BrokerCalls {
  return new BrokerCalls({
    remoting: client,
    timeoutMs: LONG_MS,
    namespaceV2: '',
    heartbeatRequest: () => createRequest(RequestCode.HEART_BEAT),
    onConnected: () => undefined,
    onUnreachable: () => undefined,
    onSilent: (address) => {
      expect(address).toBe(broker.address)
      silentCount += 1
    },
    log: new ClientLog(QUIET),
  })
}

test('a broker that does not answer is reported, and its calls can be ended', async () => {
  const calls = open(remoting)
  const call = calls.invoke(broker.address, createRequest(ASK)).catch((error: unknown) => error)
  await expect.poll(() => silentCount).toBeGreaterThan(1)
  calls.abandon(broker.address, 'replaced')
  expect(await call).toMatchObject({ code: 'CLIENT_BROKER_UNREACHABLE' })
})

test('a broker that only holds polls is not reported', async () => {
  const calls = open(remoting)
  const poll = calls.poll(broker.address, createRequest(ASK), 600).catch((error: unknown) => error)
  expect(await poll).toMatchObject({ code: 'CLIENT_TIMEOUT' })
  expect(silentCount).toBe(0)
})

test('a call that still waits for its connection can be ended', async () => {
  // A host that is down does not refuse connections.
  const hanging = Object.create(remoting, {
    connection: { value: () => Promise.withResolvers<never>().promise },
  }) as RemotingClient
  Object.defineProperty(hanging, 'connectionNow', { value: () => undefined })
  const calls = open(hanging)
  const call = calls.invoke(broker.address, createRequest(ASK)).catch((error: unknown) => error)
  await expect.poll(() => silentCount).toBeGreaterThan(0)
  calls.abandon(broker.address, 'replaced')
  expect(await call).toMatchObject({ code: 'CLIENT_BROKER_UNREACHABLE' })
})
