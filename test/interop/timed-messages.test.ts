/**
 * Goal: messages with a delivery time behave for Apache RocketMQ's clients as they do on its own
 * broker, and each broker goes on with those that the other left.
 */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Side } from './cluster.ts'
import { describeAgenaAlone, describeSide, startCluster } from './lane.ts'
import { contents, numbered, Suite } from './suite.ts'

const ILLEGAL_OPERATION = 604
const SETTINGS = { recallMessageEnable: 'true', mappedFileSizeTimerLog: '1048576' }

describeAgenaAlone('messages with a delivery time', () => {
  const suite = new Suite('agena')

  test('come at the time that each of the three properties names, never early', async () => {
    await suite.createTopic('Times', 1)
    const consumer = await suite.startConsumer({ topic: 'Times', group: 'G-times' })
    const startMs = Date.now()
    const sent = [
      { body: 'seconds', deliverAfterSec: 2, dueMs: startMs + 2000 },
      { body: 'milliseconds', deliverAfterMs: 2_300, dueMs: startMs + 2300 },
      { body: 'absolute', deliverAtMs: startMs + 3_100, dueMs: startMs + 3100 },
    ]
    await suite.produce('Times', sent)
    const received = await suite.finishConsumer(consumer, 3)
    expect(received).toHaveLength(sent.length)
    // Sends may take so long that the order of the delays is another one.
    for (const { body, dueMs } of sent) {
      const message = received.find((found) => found.body === body)
      const { startMs: atMs = 0, properties = {} } = message ?? {}
      const exactMs = Number(properties['TIMER_DELIVER_MS'])
      expect(exactMs).toBeGreaterThanOrEqual(dueMs)
      expect(atMs).toBeGreaterThanOrEqual(exactMs)
    }
  })

  test('stay away when their producer recalls them, and only then', async () => {
    await suite.createTopic('Recalls', 1)
    const { nameServer } = suite.cluster
    const consumer = await suite.startConsumer({ topic: 'Recalls', group: 'G-recalls' })
    const delaysMs = [3_600_000, 3_000, 1_500, 100]
    const recalled: boolean[] = []
    for (const deliverAfterMs of delaysMs) {
      const [row] = await suite.produce('Recalls', [{ body: `${deliverAfterMs}`, deliverAfterMs }])
      const recallHandle = row?.recallHandle ?? ''
      const request = { nameServer, group: 'P-recalls', topic: 'Recalls', recallHandle }
      const { messageId, failure } = await suite.toolbox.recall(request)
      if (failure === undefined) expect(messageId).toBe(row?.msgId)
      else expect(failure.code).toBe(ILLEGAL_OPERATION)
      recalled.push(failure === undefined)
    }
    // The others may be due before the recall comes: then it is refused, and they are delivered.
    expect(recalled[0]).toBe(true)
    const left = delaysMs.filter((_, index) => recalled[index] !== true)
    await suite.produce('Recalls', [{ body: 'last', deliverAfterMs: 3_500 }])
    const received = await suite.finishConsumer(consumer, left.length + 1)
    expect(received.map(({ body }) => body)).toEqual([...left.map(String), 'last'])
  })
})

describeSide('agena', 'messages with a delivery time in a store written by Apache RocketMQ', () => {
  exchange('java', 'agena')
})

describeSide('agena', 'messages with a delivery time in a store for Apache RocketMQ', () => {
  exchange('agena', 'java')
})

/** The reader delivers what waits, and neither what was delivered nor what was recalled. */
function exchange(writer: Side, reader: Side): void {
  const suite = new Suite(writer, SETTINGS)

  test('come once, from the broker that has the store when they are due', async () => {
    await suite.createTopic('Waiting', 1)
    const before = numbered('before', 6).map((message, at) => {
      return { ...message, deliverAfterMs: 1_000 + 50 * at }
    })
    await suite.produce('Waiting', before)
    const first = await suite.consume({ topic: 'Waiting', group: 'G-before' }, before.length)
    expect(contents(first)).toEqual(contents(before))
    const later = numbered('later', 6).map((message, at) => {
      return { ...message, deliverAfterMs: 6_000 + 300 * at }
    })
    const [recalled] = await suite.produce('Waiting', later)
    const { nameServer, dataDirectory } = suite.cluster
    const recallHandle = recalled?.recallHandle ?? ''
    const request = { nameServer, group: 'P-recalls', topic: 'Waiting', recallHandle }
    expect(await suite.toolbox.recall(request)).toEqual({ messageId: recalled?.msgId })
    await suite.cluster.stop()

    const scratch = join(suite.scratch, 'reader')
    await mkdir(scratch)
    suite.cluster = await startCluster(reader, { scratch, dataDirectory, settings: SETTINGS })
    const all = [...before, ...later.slice(1)]
    const received = await suite.consume({ topic: 'Waiting', group: 'G-after' }, all.length)
    expect(contents(received)).toEqual(contents(all))
  })
}
