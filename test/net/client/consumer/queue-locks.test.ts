/** Goal: a consumer keeps its locks at one broker, whatever another broker does. */
import { expect, test } from 'vitest'
import { QueueLocks } from '../../../../net/client/consumer/queue-locks.ts'
import type { ClientInstance } from '../../../../net/client/instance/client-instance.ts'
import { decodeBody, encodeBody } from '../../../../net/protocol/json-shape.ts'
import { LockBatchRequestBody, LockBatchResponseBody } from '../../../../net/protocol/lock.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { TestClock } from '../../../helpers/test-clock.ts'

test('locks are renewed while the requests to another broker wait', async () => {
  const resumed = Promise.withResolvers<void>()
  const asked: string[] = []
  const countAt = (address: string) => asked.filter((one) => one === address).length
  const invokeChecked = async (address: string, { body }: RemotingCommand) => {
    asked.push(address)
    if (address === 'b' && countAt('b') > 1) await resumed.promise
    const lockOKMQSet = decodeBody(LockBatchRequestBody, body).mqSet
    return { body: encodeBody(LockBatchResponseBody, { lockOKMQSet }) }
  }
  const instance = {
    clientId: 'member',
    routes: { masterAddress: (brokerName: string) => brokerName },
    brokers: { invokeChecked },
  } as unknown as ClientInstance
  const events = { onLost: () => undefined, onRegained: () => undefined }
  const locks = new QueueLocks({ instance, group: 'G', intervalMs: 1, ...events })
  try {
    await locks.lock(['a', 'b'].map((brokerName) => ({ topic: 'T', brokerName, queueId: 0 })))
    await expect.poll(() => countAt('b')).toBe(2)
    const before = countAt('a')
    await expect.poll(() => countAt('a')).toBeGreaterThan(before + 1)
  } finally {
    resumed.resolve()
    await locks.stop()
  }
})

test('a long wait for the lock of another member is logged once', async () => {
  using clock = new TestClock()
  const lines: string[] = []
  const body = encodeBody(LockBatchResponseBody, { lockOKMQSet: [] })
  const instance = {
    clientId: 'member',
    config: { logger: { warn: (line: string) => lines.push(line) } },
    routes: { masterAddress: () => 'a' },
    brokers: { invokeChecked: async () => ({ body }) },
  } as unknown as ClientInstance
  const events = { onLost: () => undefined, onRegained: () => undefined }
  const locks = new QueueLocks({ instance, group: 'G', intervalMs: 20_000, ...events })
  await locks.stop()
  for (let count = 0; count < 20; count++) {
    await locks.lock([{ topic: 'T', brokerName: 'a', queueId: 0 }])
    if (count === 0) expect(lines).toEqual([])
    await clock.skip(1_000)
  }
  expect(lines).toEqual([expect.stringContaining('another member of group G has the lock of T')])
})
