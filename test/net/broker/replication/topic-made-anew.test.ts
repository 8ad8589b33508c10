/**
 * Goal: a slave has every message of a topic that was deleted and made again. Method: the response
 * with the deletion is held back, until the slave has messages of the next topic in half of its
 * queues.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { ReadResult, ThreadedStore } from '../../../../workers/store/threaded-store.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { whenBuilt } from '../../../helpers/until.ts'

const { SEND_MESSAGE_V2, DELETE_TOPIC_IN_BROKER } = RequestCode
const QUEUE_COUNT = 4

/** Passes connections on to the master, and holds back its first answer of a kind. */
async function startHolding(targetPort: number, isHeld: (answer: string) => boolean) {
  const held = Promise.withResolvers<void>()
  const released = Promise.withResolvers<void>()
  let isOver = false
  const server = createServer((near) => {
    const far = connect({ host: '127.0.0.1', port: targetPort })
    let passed = Promise.resolve()
    near.on('data', (bytes) => far.write(bytes))
    far.on('data', (bytes: Buffer) => {
      if (!isOver && isHeld(bytes.toString('latin1'))) {
        isOver = true
        held.resolve()
        passed = passed.then(() => released.promise)
      }
      passed = passed.then(() => void near.write(bytes))
    })
    near.on('close', () => far.destroy()).on('error', () => far.destroy())
    far.on('close', () => near.destroy()).on('error', () => near.destroy())
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  return { port, held: held.promise, release: released.resolve, close: () => server.close() }
}

async function send(
  pair: BrokerPair,
  topic: string,
  count: number,
  queueCount = QUEUE_COUNT,
): Promise<void> {
  const answers = Array.from({ length: count }, (_, index) =>
    pair.ask(pair.masterAddress, SEND_MESSAGE_V2, sendFields(topic, { e: index % queueCount })),
  )
  for (const { code, remark } of await Promise.all(answers)) expect(code, remark).toBe(0)
}

/** The records in the queues of a topic, as a broker returns them. */
async function recordsOf(store: ThreadedStore, topic: string): Promise<readonly ReadResult[]> {
  await whenBuilt(store)
  const queueIds = Array.from({ length: QUEUE_COUNT }, (_, queueId) => queueId)
  const request = { queueOffset: 0, messageCountMax: 1000 }
  return Promise.all(queueIds.map((queueId) => store.read(topic, queueId, request)))
}

test('a topic is deleted, and has messages again before the slave notices', async () => {
  await using pair = new BrokerPair()
  const { port } = await pair.startMaster()
  await send(pair, 'T', 50)
  const proxy = await startHolding(port, (answer) => answer.includes('isConfirmed'))
  try {
    const { listenAddress } = await pair.startSlave([`slaveOf=127.0.0.1:${proxy.port}`])
    const knowsTopic = async () => {
      const { body } = await pair.ask(listenAddress, RequestCode.GET_ALL_TOPIC_CONFIG, {})
      return body.includes('"T"')
    }
    await expect.poll(knowsTopic).toBe(true)
    await pair.ask(pair.masterAddress, DELETE_TOPIC_IN_BROKER, { topic: 'T' })
    await proxy.held
    await send(pair, 'T', 30, 2)
    await pair.caughtUp()
    await whenBuilt(pair.slave.store)
    proxy.release()
    const ends = () => [0, 1, 2, 3].map((queueId) => pair.slave.store.maxQueueOffset('T', queueId))
    await expect.poll(ends).toEqual([15, 15, 0, 0])
    await send(pair, 'T', 10)
    await pair.caughtUp()
    const own = await recordsOf(pair.master.store, 'T')
    expect(own.map(({ maxOffset }) => maxOffset)).toEqual([18, 18, 2, 2])
    expect(await recordsOf(pair.slave.store, 'T')).toEqual(own)
  } finally {
    proxy.close()
  }
})
