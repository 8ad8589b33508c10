import { expect, test, vi } from 'vitest'
import { MIB } from '../../../../engine/base/units.ts'
import { Producer, PushConsumer, silentLogger } from '../../../../net/client/index.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

test('a message above 16 MiB is delivered once maxMessageSize allows it', async () => {
  const warn = vi.fn<(line: string) => void>()
  const logger = { ...silentLogger, warn }
  await using running = await RunningStandalone.start(
    { store: { segmentBytes: 32 * MIB } },
    { logger },
  )
  const nameServers = [running.server.nameServerAddress]
  const sizes = { messageBytesMax: 20 * MIB, compressFromBytes: 20 * MIB, sendTimeoutMs: 20_000 }
  await using producer = await Producer.start({ nameServers, group: 'writers', ...sizes })
  // The change also applies to the open connection.
  await producer.send({ topic: 'Files', body: 'x' })
  await running.change({ maxMessageSize: 20 * MIB })
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('remoting.frameMaxLength=21037056'))
  for (const length of [17 * MIB, 1]) {
    await producer.send({ topic: 'Files', body: Buffer.alloc(length) }, { shardingKey: 'one' })
  }
  const lengths = new Set<number>()
  await using _consumer = await PushConsumer.start({
    nameServers,
    group: 'readers',
    subscriptions: { Files: '*' },
    consumeFrom: 'first',
    onMessage: async (messages) => {
      for (const { body } of messages) lengths.add(body.length)
      return 'success'
    },
  })
  await expect.poll(() => lengths).toEqual(new Set([17 * MIB, 1]))
})
