/** Scenarios in which all clients go through the same restart of Agena. */
import { expect } from 'vitest'
import { waitFor } from '../../wait-for.ts'
import type { GrpcProducer } from '../driver.ts'
import type { Incoming, Outgoing } from '../requests.ts'
import type { Stage } from '../stage.ts'
import { bodiesOf, collectInto } from './scenario.ts'

/** Runs until the restart, and returns the steps after it. */
export type BeforeRestart = (stage: Stage) => Promise<() => Promise<void>>

export const openWork: BeforeRestart = async (stage) => {
  const [topic, payments] = [await stage.topic(), await stage.topic('TRANSACTION')]
  const producer = await stage.producer([topic, payments])
  const consumer = await stage.simpleConsumer(payments)
  const pushed: Incoming[] = []
  await stage.pushConsumer(topic, collectInto(pushed))
  await producer.send({ topic, body: 'before' })
  await waitFor('message before the restart', async () => bodiesOf(pushed).includes('before'))
  // The producer answers no check, so only its own commit can end the transaction.
  const open = await producer.begin({ topic: payments, body: 'open' })
  return async () => {
    await waitFor('successful send', () => trySend(producer, { topic, body: 'after' }))
    await producer.end(open, 'COMMIT')
    await waitFor('message after the restart', async () => bodiesOf(pushed).includes('after'))
    // A receive fails until the consumer has connected again, and is repeated.
    const receive = () => consumer.consume(1).catch(() => undefined)
    expect(bodiesOf(await waitFor('committed message', receive))).toEqual(['open'])
  }
}

/** A send fails until the client has connected again. */
function trySend(producer: GrpcProducer, message: Outgoing): Promise<boolean> {
  return producer.send(message).then(
    () => true,
    () => false,
  )
}
