import { expect, test } from 'vitest'
import { silentLogger } from '../../../../net/client/index.ts'
import { ProducerPlace } from './producer-place.ts'

const place = new ProducerPlace(['a'], { logger: silentLogger })

test('a send to a new topic names the address that it cannot reach', async () => {
  const broker = place.cluster.brokers[0]!
  const { address } = broker
  place.cluster.setTopic('TBW102', [{ broker, count: 1, perm: 7 }])
  await broker.stop()
  const producer = await place.start({ sendTimeoutMs: 4_000 })
  await expect(producer.send({ topic: 'New', body: 'x' })).rejects.toThrow(address)
})
