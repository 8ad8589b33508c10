/** Goal: the console reports members that differ or share an id, even without a lag. */

import { expect, test } from 'vitest'
import { PushConsumer, silentLogger } from '../../../net/client/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { Subscription } from '../broker/pop/pop-broker.ts'
import { GrpcClient } from '../grpc/grpc-client.ts'
import { LiveView } from './live-view.ts'

test('until one of them leaves, and not members that only use two protocols', async () => {
  await using running = await RunningStandalone.start()
  await new Subscription(running.ask.bind(running), 'Orders').createTopic(4)
  const start = (group: string, filter: string, instanceName: string) =>
    PushConsumer.start({
      nameServers: [running.server.nameServerAddress],
      group,
      instanceName,
      subscriptions: { Orders: filter },
      rebalanceIntervalMs: 500,
      logger: silentLogger,
      onMessage: async () => 'success',
    })
  await using _equal = await start('audit', 'paid || open', 'one')
  using grpc = new GrpcClient(running.server.grpcAddress)
  const expression = { type: 'TAG', expression: 'open||paid' }
  const subscription = {
    group: { name: 'audit' },
    subscriptions: [{ topic: { name: 'Orders' }, expression }],
  }
  await grpc.introduce({ clientType: 'PUSH_CONSUMER', subscription }).next('settings')
  await using _paid = await start('billing', 'paid', 'one')
  await using _twin = await start('ledger', '*', 'twin')
  await using view = await LiveView.open(running.server.nameServerAddress)
  {
    await using _open = await start('billing', 'open', 'two')
    await using _copy = await start('ledger', '*', 'twin')
    await expect
      .poll(() => view.headlines.toSorted())
      .toEqual([
        'The consumers of billing have different subscriptions.',
        'Two consumers of ledger have the same client id.',
      ])
    const words = ['consumerConnection', '-n', running.server.nameServerAddress, '-g', 'ledger']
    const { stderr } = await callAgena(['admin', ...words])
    expect(stderr).toMatch(/^warning: consumers of group ledger share the client id \S+@twin/)
  }
  await expect.poll(() => view.now.findings.filter(({ isUrgent }) => isUrgent)).toEqual([])
})
