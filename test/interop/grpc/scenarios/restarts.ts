/** Scenarios in which all clients go through the same restart of Agena. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { waitFor } from '../../wait-for.ts'
import type { GrpcProducer } from '../driver.ts'
import type { Incoming, Outgoing } from '../requests.ts'
import type { Stage } from '../stage.ts'
import { bodiesOf, collectInto } from './scenario.ts'

/** Clients refresh routes every 30 s, and messages in flight are invisible for a minute. */
const RECOVERY_MS = 180_000
const LOAD_COUNT = 100
const SEND_COUNT_MAX = 50_000
const SEND_PAUSE_MS = 10

export type Ending = 'stop' | 'kill'

/** `restart` waits for the other clients, restarts Agena, and resolves when it is back. */
export type RestartScenario = (
  stage: Stage,
  restart: (how: Ending) => Promise<void>,
) => Promise<void>

export const openWork: RestartScenario = async (stage, restart) => {
  const [topic, payments] = [await stage.topic(), await stage.topic('TRANSACTION')]
  const producer = await stage.producer([topic, payments])
  const consumer = await stage.simpleConsumer(payments)
  const pushed: Incoming[] = []
  await stage.pushConsumer(topic, collectInto(pushed))
  await producer.send({ topic, body: 'before' })
  await waitFor('message before the restart', async () => bodiesOf(pushed).includes('before'))
  // The producer answers no check, so only its own commit can end the transaction.
  const open = await producer.begin({ topic: payments, body: 'open' })
  await restart('stop')
  await waitFor('successful send', () => trySend(producer, { topic, body: 'after' }))
  await producer.end(open, 'COMMIT')
  await waitFor('message after the restart', async () => bodiesOf(pushed).includes('after'))
  // A receive fails until the consumer has connected again, and is repeated.
  const receive = () => consumer.consume(1).catch(() => undefined)
  expect(bodiesOf(await waitFor('committed message', receive))).toEqual(['open'])
}

/** Two kills, so that the second meets a recovered store. */
export const load: RestartScenario = async (stage, restart) => {
  const topic = await stage.topic()
  const producer = await stage.producer([topic])
  const consumed: Incoming[] = []
  await stage.pushConsumer(topic, collectInto(consumed))
  const acknowledged: string[] = []
  const stop = new AbortController()
  const sendAll = async () => {
    for (let at = 0; !stop.signal.aborted && at < SEND_COUNT_MAX; at++) {
      const body = `message ${at}`
      if (await trySend(producer, { topic, body })) acknowledged.push(body)
      await sleep(SEND_PAUSE_MS)
    }
  }
  const awaitLoad = async () => {
    const [sentCount, consumedCount] = [acknowledged.length, consumed.length]
    const isLoaded = async () =>
      acknowledged.length >= sentCount + LOAD_COUNT && consumed.length >= consumedCount + LOAD_COUNT
    await waitFor(`load of ${stage.language}`, isLoaded, RECOVERY_MS)
  }
  const sending = sendAll()
  try {
    for (let round = 0; round < 2; round++) {
      await awaitLoad()
      await restart('kill')
    }
    await awaitLoad()
  } finally {
    stop.abort()
    await sending
  }
  const missing = () => {
    const bodies = new Set(bodiesOf(consumed))
    return acknowledged.filter((body) => !bodies.has(body))
  }
  await expect.poll(missing, { timeout: RECOVERY_MS, interval: 500 }).toEqual([])
}

/** A send fails until the client has connected again. */
export function trySend(producer: GrpcProducer, message: Outgoing): Promise<boolean> {
  return producer.send(message).then(
    () => true,
    () => false,
  )
}
