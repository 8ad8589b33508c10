/** Goal: a consumer that starts at the end begins a later topic or queue at its first message. */
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { PushConsumer } from '../../../../net/client/index.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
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
