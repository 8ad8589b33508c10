import { expect, test } from 'vitest'
import { Producer, PushConsumer } from '../../../../net/client/index.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { TopicRouteData } from '../../../../net/protocol/topic-route.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { FakeCluster, routeOf } from '../../../helpers/fake-cluster.ts'

test('producers and consumers reject a static topic by name', async () => {
  await using cluster = await FakeCluster.start('a')
  const names = { bname: 'a', scope: '__global__', topic: 'Shuffle' }
  const mapping = { ...names, currIdMap: new Map([[1, 0]]), dirty: false, epoch: 1, totalQueues: 2 }
  const route = routeOf([{ broker: cluster.brokers[0]!, count: 1 }])
  const body = encodeBody(TopicRouteData, {
    ...route,
    topicQueueMappingByBroker: new Map([['a', mapping]]),
  })
  cluster.nameServer.on(RequestCode.GET_ROUTEINFO_BY_TOPIC, (request) =>
    createResponse(request, 0, { body }),
  )
  const options = { nameServers: [cluster.nameServer.address], group: 'G' }
  const error = { code: 'CLIENT_TOPIC_UNSUPPORTED', message: expect.stringContaining('Shuffle') }
  await using producer = await Producer.start(options)
  await expect(producer.send({ topic: 'Shuffle', body: 'x' })).rejects.toMatchObject(error)
  const starting = PushConsumer.start({
    ...options,
    subscriptions: { Shuffle: '*' },
    onMessage: async () => 'success',
  })
  await expect(starting).rejects.toMatchObject(error)
})
