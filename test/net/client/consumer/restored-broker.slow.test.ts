/** Consumers that keep running while their broker is restored from a backup skip nothing. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import {
  LitePullConsumer,
  PushConsumer,
  type PushConsumerOptions,
} from '../../../../net/client/index.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { startStandalone } from '../../../../net/standalone/index.ts'
import { freeBrokerPort, freePort } from '../../../../scripts/java/free-ports.ts'
import { backUpStore } from '../../../../workers/backup/backup.ts'
import { REQUEST_TIMEOUT_MS, requestOf } from '../../../helpers/request-of.ts'
import { SMALL_STORE } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'
import { numbered, Subscription } from '../../broker/pop/pop-broker.ts'

test('push, orderly, broadcasting and lite pull consumers skip nothing', async () => {
  using folder = temporaryFolder('restored')
  const ports = { namesrvPort: await freePort(), brokerPort: await freeBrokerPort() }
  const start = (name: string, at = ports) =>
    startStandalone({
      dataDirectory: join(folder.path, name),
      ...at,
      broker: { store: SMALL_STORE },
    })
  await using client = new RemotingClient()
  const topicAt = (address: string) =>
    new Subscription(
      (code, fields, body) =>
        client.invoke(address, requestOf(code, fields, body), REQUEST_TIMEOUT_MS),
      'Orders',
    )
  await using lost = await start('lost')
  await topicAt(lost.brokerAddress).createTopic(1)
  await topicAt(lost.brokerAddress).send(numbered(3, 'kept '))
  await backUpStore(lost.broker.store.layout, join(folder.path, 'backup'))
  await topicAt(lost.brokerAddress).send(numbered(5, 'lost '))

  const got = { push: [], orderly: [], broadcasting: [], lite: [] } as Record<string, string[]>
  const optionsOf = (group: string) => ({
    nameServers: [`127.0.0.1:${ports.namesrvPort}`],
    group,
    subscriptions: { Orders: '*' },
    consumeFrom: 'first' as const,
    logger: silentLogger,
  })
  const note = (group: string, messages: readonly { body: Buffer }[]) => {
    got[group]!.push(...messages.map(({ body }) => body.toString()))
    return 'success' as const
  }
  const push = (group: string, more: Partial<PushConsumerOptions> = {}) =>
    PushConsumer.start({ ...optionsOf(group), ...more, onMessage: async (all) => note(group, all) })
  await using _push = await push('push')
  await using _orderly = await push('orderly', { consumeMode: 'orderly' })
  await using _broadcasting = await push('broadcasting', {
    messageModel: 'broadcasting',
    offsetFolder: join(folder.path, 'offsets'),
  })
  await using lite = await LitePullConsumer.start(optionsOf('lite'))
  const whenAllHave = (body: string) =>
    until(async () => {
      note('lite', await lite.poll({ timeoutMs: 10 }))
      return Object.values(got).every((bodies) => bodies.includes(body))
    })
  await whenAllHave('lost 4')
  await lost.close()

  // On other ports, the queue outgrows the consumers' offset before their next pull.
  const fresh = numbered(8, 'new ')
  await using hidden = await start('backup', { namesrvPort: 0, brokerPort: 0 })
  await topicAt(hidden.brokerAddress).send(fresh)
  await hidden.close()
  await using _restored = await start('backup')
  await whenAllHave('new 7')
  for (const bodies of Object.values(got)) expect(bodies).toEqual(expect.arrayContaining(fresh))
})
