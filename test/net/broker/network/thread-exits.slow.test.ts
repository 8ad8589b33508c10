/** Goal: a network thread that dies under load loses no acknowledged message and no descriptor. */
import { lstatSync, readdirSync, readlinkSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { NetworkThread } from '../../../../net/broker/network/network-thread.ts'
import { Producer, PushConsumer } from '../../../../net/client/index.ts'
import { startStandalone } from '../../../../net/standalone/index.ts'
import { until } from '../../../helpers/until.ts'

const TOPICS = ['Orders', 'Payments']
const EXIT_COUNT = 6

function openSockets() {
  const entries = readdirSync('/proc/self/fd').map((fd) => `/proc/self/fd/${fd}`)
  const open = entries.filter((path) => lstatSync(path, { throwIfNoEntry: false }))
  return open.map((path) => readlinkSync(path)).filter((name) => name.startsWith('socket:'))
}

test('a consumer gets every acknowledged message while threads die', async () => {
  const before = openSockets()
  const adopt = vi.spyOn(NetworkThread.prototype, 'adopt')
  onTestFinished(() => adopt.mockRestore())
  {
    await using agena = await startStandalone({ temporary: true, broker: { networkThreads: 2 } })
    const options = { nameServers: [agena.nameServer.address] }
    await using producer = await Producer.start({ ...options, group: 'shop' })
    for (const topic of TOPICS) await producer.send({ topic, body: 'first' })
    const received = new Set<string>()
    await using _consumer = await PushConsumer.start({
      ...options,
      group: 'billing',
      subscriptions: { Orders: '*', Payments: '*' },
      consumeFrom: 'first',
      onMessage: async (messages) => {
        for (const { body } of messages) received.add(body.toString())
        return 'success'
      },
    })
    const acknowledged: string[] = []
    for (let exit = 0; exit < EXIT_COUNT; exit++) {
      // Until its successor has started, the event loop serves the clients of a thread.
      await until(() => (adopt.mock.contexts as NetworkThread[]).some((one) => one.socketCount > 0))
      const sends = Array.from({ length: 300 }, async (_, index) => {
        const body = `${exit} ${index} `.repeat(1 + index)
        await producer.send({ topic: TOPICS[index % TOPICS.length]!, body })
        acknowledged.push(body)
      })
      const settled = Promise.allSettled(sends)
      await Promise.any(sends)
      await Promise.all((adopt.mock.contexts as NetworkThread[]).map((thread) => thread.close()))
      await settled
    }
    expect(new Set(adopt.mock.contexts).size).toBeGreaterThanOrEqual(EXIT_COUNT)
    await until(() => acknowledged.every((body) => received.has(body)))
  }
  await expect.poll(() => openSockets().filter((name) => !before.includes(name))).toEqual([])
})
