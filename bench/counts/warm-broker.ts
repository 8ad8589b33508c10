import { BrokerControl } from '../../net/cli/load/broker-control.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { BurstLoad } from './burst-load.ts'
import { type CountRow, createRow, requestsOf } from './count-row.ts'
import { CountedBroker } from './counted-broker.ts'
import { QUEUE_COUNT, TOPICS } from './request-frames.ts'

/** Ticks of the event loop, and requests of each kind, after which V8 has compiled their code. */
const WARM_UP_TICKS = 300
const WARM_UP_REQUESTS = 10_000

/** Runs `count` with a broker that has compiled its code for the requests of `rows`. */
export async function withWarmBroker<T>(
  rows: readonly CountRow[],
  count: (broker: CountedBroker, load: BurstLoad) => Promise<T>,
): Promise<T> {
  await using broker = await CountedBroker.start()
  await using client = new RemotingClient()
  const control = new BrokerControl(client, broker.address)
  for (const topic of TOPICS) await control.createTopic(topic, QUEUE_COUNT)
  using load = new BurstLoad(broker, (await control.settings()).get('brokerName') ?? '')
  await client.close()
  // The sends come first, since pulls need messages.
  for (const request of new Set(['send' as const, ...rows.map((row) => row.request)])) {
    const row = createRow(request, 16, 64)
    for (let sent = 0; sent < WARM_UP_REQUESTS; sent += requestsOf(row)) await load.run(row)
    for (let tick = 0; tick < WARM_UP_TICKS; tick += 1) await load.run(createRow(request, 16, 1))
  }
  return await count(broker, load)
}
