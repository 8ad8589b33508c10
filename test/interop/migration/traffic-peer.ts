/**
 * An application that sends and consumes during a migration. With SIGUSR2 it adds messages that
 * wait at the broker. With SIGTERM it stops sending, commits its open transactions, and reports
 * when it has received every acknowledged message. It still responds to later transaction checks.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { givenCredentials } from '../../../net/cli/cluster-options.ts'
import { Producer, PushConsumer, TransactionProducer } from '../../../net/client/index.ts'

const topic = 'Orders'
const hasTimer = process.argv[2] !== '4.9'
const cluster = {
  nameServers: ['127.0.0.1:9876'],
  credentials: givenCredentials(),
  routeIntervalMs: 1_000,
  heartbeatIntervalMs: 1_000,
}
const acknowledged: string[] = []
/** The places of each body. A redelivery has the same one, and a second copy another. */
const received = new Map<string, Set<string>>()
let isEnding = false
let isRoundWanted = false
process.on('SIGTERM', () => (isEnding = true)).on('SIGUSR2', () => (isRoundWanted = true))

await PushConsumer.start({
  ...cluster,
  group: 'billing',
  consumeFrom: 'first',
  subscriptions: { [topic]: '*' },
  onMessage: async (messages) => {
    for (const { body, queue, queueOffset } of messages) {
      const places = received.get(String(body)) ?? new Set()
      received.set(String(body), places.add(`${queue.queueId}:${queueOffset}`))
    }
    return 'success'
  },
})
const producer = await Producer.start({ ...cluster, group: 'shops' })
const cashier = await TransactionProducer.start({
  ...cluster,
  group: 'cashiers',
  checkTransaction: ({ body }) =>
    isEnding || String(body).startsWith('paid') ? 'commit' : 'unknown',
})

let sentCount = 0
/** Each attempt has its own body, so a failed one that was stored is no duplicate. */
async function send(
  kind: string,
  attempt: (body: string) => Promise<{ status: string }>,
): Promise<string> {
  for (;;) {
    sentCount += 1
    const body = `${kind} ${sentCount}`
    const result = await attempt(body).catch((error: unknown) => console.error(String(error)))
    await sleep(100)
    if (result?.status !== 'SEND_OK') continue
    acknowledged.push(body)
    return body
  }
}

async function whenReceived(bodies: readonly string[]): Promise<void> {
  for (const body of bodies) {
    if (!received.has(body)) console.log(`waiting for ${body}`)
    while (!received.has(body)) await sleep(100)
  }
}

console.log('started')
for (let round = 0; ;) {
  if (isEnding) break
  await send('plain', (body) => producer.send({ topic, body }))
  if (!isRoundWanted) continue
  isRoundWanted = false
  await send('open', (body) => cashier.sendInTransaction({ topic, body }, async () => 'unknown'))
  const pay = (body: string) => cashier.sendInTransaction({ topic, body }, async () => 'commit')
  await whenReceived([await send('paid', pay), await send('paid', pay)])
  await send('delayed', (body) => producer.send({ topic, body, delayLevel: 3 }))
  if (hasTimer) await send('scheduled', (body) => producer.send({ topic, body, delayMs: 10_000 }))
  round += 1
  console.log(`round ${round}`)
}
await whenReceived(acknowledged)
const repeated = acknowledged.filter((body) => received.get(body)!.size > 1)
console.log(`complete; stored twice: ${repeated.join(', ')}`)
