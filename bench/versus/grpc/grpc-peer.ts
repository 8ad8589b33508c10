/** Puts a gRPC load on Agena's endpoint or on Apache's proxy. */
import { BrokerControl } from '../../../net/cli/load/broker-control.ts'
import { waitUntilCaughtUp } from '../../../net/cli/load/catch-up.ts'
import { topicsOf } from '../../../net/cli/load/mix/mix-options.ts'
import { TopicNames } from '../../../net/cli/load/topic-names.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { answerAsPeer } from '../loads/child-report.ts'
import { type Lane, measureLanes } from '../loads/lanes.ts'
import type { Sample } from '../metrics.ts'
import { POPPED } from '../row.ts'
import { brokerName } from '../sides/side.ts'
import { createGroup, QUEUE_COUNT, receiveCalls, sendCalls } from './grpc-calls.ts'
import { GrpcConnection } from './grpc-connection.ts'
import {
  type GrpcRequest,
  measureJavaClient,
  type Names,
  openNodeClient,
} from './official-clients.ts'

/** This process starts anew in each round. V8 has optimized its code after so many calls. */
const WARM_UP_COUNT_MIN = 5000

async function measure(request: GrpcRequest): Promise<Sample> {
  await using client = new RemotingClient()
  const targets = [{ control: new BrokerControl(client, request.broker) }]
  const names = await prepare(request, client)
  if (request.work.client === 'Java') return await measureJavaClient(request, names)
  const open = request.work.client === 'Node' ? openNodeClient : openGenerator
  const lanes = await open(request, names)
  return await measureLanes(lanes, request, WARM_UP_COUNT_MIN, () => waitUntilCaughtUp(targets))
}

async function openGenerator({ endpoint, work }: GrpcRequest, names: Names): Promise<Lane[]> {
  const { topics, group } = names
  const calls =
    work.call === 'send'
      ? sendCalls(topics, work.bodyBytes)
      : receiveCalls(topics, { group, brokerName, batch: work.batch })
  const opening = Array.from({ length: work.connections }, () => {
    return GrpcConnection.open(endpoint, work.isEncrypted, calls.settings)
  })
  const connections = await Promise.all(opening)
  return connections.flatMap((one) => Array<Lane>(work.inFlight).fill(() => calls.next(one)))
}

/** Creates the topics, or a new group, which starts at their first message. The proxy does not. */
async function prepare({ broker, work }: GrpcRequest, client: RemotingClient): Promise<Names> {
  if (work.call === 'send') {
    const control = new BrokerControl(client, broker)
    const topics = topicsOf({ mix: 'realistic' })
    for (const topic of topics) await control.createTopic(topic, QUEUE_COUNT)
    return { topics, group: '' }
  }
  const group = await createGroup(broker)
  return { topics: new TopicNames(POPPED.topic, POPPED.count), group }
}

await answerAsPeer(measure)
