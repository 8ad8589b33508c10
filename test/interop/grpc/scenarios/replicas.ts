/** Scenarios in which one broker leads the client to another one. */
import { expect } from 'vitest'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { waitFor } from '../../wait-for.ts'
import type { Stage } from '../stage.ts'
import { bodiesOf, collectInto, type Scenario } from './scenario.ts'

export const throughSlave: Scenario = {
  title: 'sends and receives with the slave as its only endpoint',
  async run(stage) {
    await expectDeliveries(
      stage,
      `127.0.0.1:${stage.server.pair.slave.grpcPort}`,
      'led by the slave',
    )
  },
}

/** It must have the server alone. */
export const advertised: Scenario = {
  title: 'reaches the replicas at their advertised addresses',
  async run(stage) {
    const { master, slave } = stage.server.pair
    const body = new SeededRandom(1).bytes(100_000).toString('hex')
    const passedBytes = () => master.mapping.passedBytes + slave.mapping.passedBytes
    const bytesBefore = passedBytes()
    await expectDeliveries(stage, `localhost:${slave.mapping.port}`, body)
    // Their own ports are open too, so only the traffic shows which ones were used.
    expect(passedBytes() - bytesBefore).toBeGreaterThan(3 * body.length)
  },
}

/** Sends a message to a simple consumer and a push consumer. */
async function expectDeliveries(stage: Stage, endpoints: string, body: string): Promise<void> {
  const connection = { ...stage.connection, endpoints }
  const topic = await stage.topic()
  await (await stage.producer([topic], { connection })).send({ topic, body })
  const received = [...(await (await stage.simpleConsumer(topic, { connection })).consume(1))]
  await stage.pushConsumer(topic, collectInto(received), { connection })
  await waitFor('pushed message', async () => received.length === 2)
  expect(bodiesOf(received)).toEqual([body, body])
}
