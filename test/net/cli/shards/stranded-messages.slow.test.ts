/** Goal: fewer queues warn of the stranded messages of every shard, although they share changes. */
import { expect, test } from 'vitest'
import { callAgena } from '../../../helpers/called-agena.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { numbered, Subscription } from '../../broker/pop/pop-broker.ts'
import { CLUSTER, RunningShards } from './running-shards.ts'

test('updateTopic prints the number of each shard', async () => {
  using folder = temporaryFolder()
  await using running = await RunningShards.start(folder.path, 2)
  await running.admin('updateTopic', ...CLUSTER, '-t', 'Orders', '-r', '2', '-w', '2')
  for (const [index, address] of running.brokers.entries()) {
    await using member = new RawMember(address, 'one')
    const orders = new Subscription(member.ask.bind(member), 'Orders')
    await orders.send(numbered(3 + index), { queueId: 1 })
  }
  const words = ['updateTopic', '-n', running.namesrv, ...CLUSTER, '-t', 'Orders', '-r', '1']
  const { stderr } = await callAgena(['admin', ...words, '-w', '1'])
  expect(stderr.match(/\d in all/g)).toEqual(['3 in all', '4 in all'])
})
