/** Goal: a consumer without a telemetry stream keeps its messages while it sends heartbeats. */
import { afterEach, expect, test, vi } from 'vitest'
import type { CallContext, ServiceParts } from '../../../net/grpc/calls/call-context.ts'
import { heartbeat } from '../../../net/grpc/calls/membership.ts'
import { Clients } from '../../../net/grpc/clients/clients.ts'

afterEach(() => void vi.restoreAllMocks())

test.each([
  ['keeps its client', () => undefined, 'no settings', true],
  ['that is not authorized does not', () => expect.unreachable('denied'), 'denied', false],
])('a heartbeat without settings %s', async (_, checkMember, failure, isKept) => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0)
  const spread = { passHeartbeat: async () => false }
  const parts = { broker: { checkMember }, spread } as unknown as ServiceParts
  const clients = new Clients(parts)
  const context = { clientId: 'python', address: {}, caller: { name: '' } } as CallContext
  clients.admit(context)
  now.mockReturnValue(20_000)
  const beat = heartbeat({ ...parts, clients }, context, { group: null, clientType: 0 })
  await expect(beat).rejects.toThrow(failure)
  clients.everySecond(40_000)
  expect(clients.find(context) !== undefined).toBe(isKept)
})
