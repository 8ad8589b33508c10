import { expect, test } from 'vitest'
import { Controllers } from '../../../../net/broker/failover/controllers.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { LiveController } from '../../controller/live-controller.ts'
import { MemoryGroupStore } from '../../controller/memory-group-store.ts'

test('a broker whose id the controller does not know is told to keep its data', async () => {
  await using controller = await LiveController.start(new MemoryGroupStore())
  await using client = new RemotingClient()
  const group = { clusterName: 'c', brokerName: 'g' }
  const controllers = new Controllers(client, [controller.address], group)
  const broker = { brokerId: 7, brokerAddress: '127.0.0.1:1' }
  await expect(controllers.register(broker)).rejects.toMatchObject({
    code: 'REPLICATION_REFUSED',
    message: expect.stringContaining('Keep its folder'),
  })
})
