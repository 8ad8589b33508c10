import { expect, test, vi } from 'vitest'
import {
  type AdminClient,
  ClientError,
  type ReceivedMessage,
} from '../../../net/client/admin/index.ts'
import { timelineOf } from '../../../net/console/messages/timeline.ts'
import type { ClusterWatch } from '../../../net/console/watch/cluster-watch.ts'

test('asks only the broker of a message for filters, since another one may hang', async () => {
  const masters = ['a', 'b'].map((brokerName) => ({ brokerName, address: `${brokerName}:10911` }))
  const connections = vi.fn<() => Promise<undefined>>(async () => undefined)
  const ask = () => Promise.reject(new ClientError('CLIENT_REQUEST_REFUSED', 'not supported'))
  const admin = { ask, groups: { connections } } as unknown as AdminClient
  const groups = [{ name: 'billing', queueLike: () => ({}) }]
  const brokerOf = (name: string) => masters.find(({ brokerName }) => brokerName === name)
  const watch = { brokerOf, groups, masters, known: { all: [] } } as unknown as ClusterWatch
  const queue = { topic: 'Orders', brokerName: 'b', queueId: 0 }
  const message = { queue, queueOffset: 0, bornHost: '10.0.0.1:4711', properties: new Map() }
  await timelineOf({ admin, watch }, message as unknown as ReceivedMessage)
  expect(connections.mock.calls).toEqual([['billing', masters[1]]])
})
