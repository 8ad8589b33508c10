/** Goal: a consumer that starts at the end begins a later topic or queue at its first message. */
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { PushConsumer } from '../../../../net/client/index.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'
import { Subscription } from '../../broker/pop/pop-broker.ts'

test('by broadcasting, while it runs and after a restart, but no older message', async () => {
  await using running = await RunningStandalone.start()
  using folder = temporaryFolder()
  const [early, late] = ['Early', 'Late'].map(
    (name) => new Subscription(running.ask.bind(running), name),
  )
  const bodies: string[] = []
  const start = () =>
    PushConsumer.start({
      nameServers: [running.server.nameServerAddress],
      group: 'caches',
      subscriptions: { Early: '*', Late: '*' },
      messageModel: 'broadcasting',
      offsetFolder: folder.path,
      routeIntervalMs: 500,
      logger: silentLogger,
      onMessage: async ([message]) => {
        bodies.push(message!.body.toString())
        return 'success'
      },
    })
  await early!.createTopic(1)
  await early!.send(['history'])
  {
    await using _ = await start()
    await late!.createTopic(1)
    await late!.send(['late topic'])
    await early!.createTopic(2)
    await early!.send(['late queue'], { queueId: 1 })
    await expect.poll(() => bodies.toSorted()).toEqual(['late queue', 'late topic'])
  }
  await early!.createTopic(3)
  await early!.send(['while it was down'], { queueId: 2 })
  await using _ = await start()
  await expect.poll(() => bodies.slice(2)).toEqual(['while it was down'])
})

test('it learns of a new queue and a new broker without a refresh of its own', async () => {
  await using running = await RunningStandalone.start()
  const { nameServerAddress } = running.server
  const first = new Subscription(running.ask.bind(running), 'Orders')
  await first.createTopic(1)
  const bodies: string[] = []
  await using _ = await PushConsumer.start({
    nameServers: [nameServerAddress],
    group: 'shop',
    subscriptions: { Orders: '*' },
    routeIntervalMs: 3_600_000,
    logger: silentLogger,
    onMessage: async ([message]) => {
      bodies.push(message!.body.toString())
      return 'success'
    },
  })
  await first.createTopic(2)
  await first.send(['new queue'], { queueId: 1 })
  await until(() => bodies.length === 1)
  await using pair = new BrokerPair(nameServerAddress)
  await pair.startMaster()
  const second = new Subscription((...words) => pair.ask(pair.masterAddress, ...words), 'Orders')
  await second.createTopic(1)
  await second.send(['new broker'])
  await until(() => bodies.length === 2)
  expect(bodies).toEqual(['new queue', 'new broker'])
})
