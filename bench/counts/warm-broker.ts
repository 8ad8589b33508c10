import { BrokerControl } from '../../net/cli/load/broker-control.ts'
import { waitUntilCaughtUp } from '../../net/cli/load/catch-up.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { BurstLoad } from './burst-load.ts'
import { type CountRow, createRow, requestsOf } from './count-row.ts'
import { CountedBroker } from './counted-broker.ts'
import { AWAITED_TOPIC, QUEUE_COUNT, TOPICS } from './request-frames.ts'

/** Messages for pulls to read. */
const STORED_COUNT = 10_000
/**
 * Requests after which V8 has optimized their code. They come one at a time, because the code that
 * runs once per tick of the event loop allocates more until it is optimized too.
 */
const WARM_UP_REQUESTS = 12_000

/**
 * Runs `count` for the rows of each request, with a broker that has compiled the code for that
 * request. So the costs of a row do not depend on the other requests that are counted.
 */
export async function withWarmBrokers(
  rows: readonly CountRow[],
  count: (rows: readonly CountRow[], broker: CountedBroker, load: BurstLoad) => Promise<void>,
): Promise<void> {
  for (const request of new Set(rows.map((row) => row.request))) {
    const isReplicated = request === 'replicated-send'
    await using broker = await CountedBroker.start(isReplicated)
    using load = new BurstLoad(broker, await withControl(broker, createTopics))
    if (isReplicated) await broker.addSlave()
    await repeat(load, createRow('send', 16, 64), STORED_COUNT)
    // A pull that may not wait finds only the messages whose queue is built.
    await withControl(broker, (control) => waitUntilCaughtUp([{ control }]))
    // A pull creates the group.
    if (request === 'ack') await load.run(createRow('pull', 1, 1))
    await repeat(load, createRow(request, 1, 1), WARM_UP_REQUESTS)
    const own = rows.filter((row) => row.request === request)
    await count(own, broker, load)
  }
}

async function withControl<T>(
  { address }: CountedBroker,
  use: (control: BrokerControl) => Promise<T>,
): Promise<T> {
  await using client = new RemotingClient()
  return await use(new BrokerControl(client, address))
}

/** @returns the broker's name */
async function createTopics(control: BrokerControl): Promise<string> {
  for (const topic of TOPICS) await control.createTopic(topic, QUEUE_COUNT)
  await control.createTopic(AWAITED_TOPIC, 1)
  return (await control.settings()).get('brokerName') ?? ''
}

async function repeat(load: BurstLoad, row: CountRow, requestCount: number): Promise<void> {
  for (let sent = 0; sent < requestCount; sent += requestsOf(row)) await load.run(row)
}
