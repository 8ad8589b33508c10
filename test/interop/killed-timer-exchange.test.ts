/**
 * Goal: a broker takes over the messages with a delivery time from one of the other kind that was
 * killed: each comes once, and no recalled one.
 * Method: messages that were delivered, stored again in between, recalled, and stored just before
 * the kill. Both brokers store again what has to wait for more than {@link ROLL_MS}.
 */
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Producer } from '../../net/client/index.ts'
import type { Side } from './cluster.ts'
import { describeSide, startCluster } from './lane.ts'
import { Suite } from './suite.ts'

const ROLL_MS = 12_000
const SETTINGS = {
  recallMessageEnable: 'true',
  mappedFileSizeTimerLog: '1048576',
  timerRollWindowSlot: String(ROLL_MS / 1000),
}
/** These messages are stored again twice. */
const ROLLED_MS = 30_000
const LATER_MS = 11_000
const TOPIC = 'Waiting'
const WAIT = { timeout: 30_000, interval: 100 }

describeSide('agena', 'timed messages in a store of a killed Apache RocketMQ', () => {
  exchange('java', 'agena')
})

describeSide('agena', 'timed messages for Apache RocketMQ in a store of a killed broker', () => {
  exchange('agena', 'java')
})

function exchange(writer: Side, reader: Side): void {
  const suite = new Suite(writer, SETTINGS)

  test('come once', async () => {
    await suite.createTopic(TOPIC, 1)
    const { nameServer, dataDirectory } = suite.cluster
    const nameServers = [nameServer]
    const bodies: string[] = []
    let rolledMs = 0
    {
      await using producer = await Producer.start({ nameServers, group: 'P-killed' })
      const send = (body: string, delayMs: number) => producer.send({ topic: TOPIC, body, delayMs })
      const sendAll = async (name: string, delayMs: number) => {
        for (let number = 0; number < 3; number += 1) {
          await send(`${name} ${number}`, delayMs)
          bodies.push(`${name} ${number}`)
        }
      }
      const saved = () => savedProgress(dataDirectory)
      await sendAll('delivered', 1_000)
      rolledMs = Date.now()
      await sendAll('rolled', ROLLED_MS)
      const rollSlotMs = rolledMs + ROLL_MS
      await expect.poll(async () => (await saved()).nextSlotMs, WAIT).toBeGreaterThan(rollSlotMs)
      const { queueOffset } = await saved()
      await sendAll('later', LATER_MS)
      const recalled = await send('recalled', LATER_MS)
      await producer.recall(TOPIC, recalled.recallHandle!)
      // RocketMQ forgets a recall that it has not entered into its wheel when the message is due.
      const end = queueOffset + 5
      await expect.poll(async () => (await saved()).queueOffset, WAIT).toBeGreaterThanOrEqual(end)
      await sendAll('last', LATER_MS)
      await suite.cluster.kill()
    }
    expect(Date.now(), 'nothing was due meanwhile').toBeLessThan(rolledMs + 2 * ROLL_MS - 1_000)

    const scratch = join(suite.scratch, 'reader')
    await mkdir(scratch)
    suite.cluster = await startCluster(reader, { scratch, dataDirectory, settings: SETTINGS })
    const received = await suite.consume({ topic: TOPIC, group: 'G-after' }, bodies.length)
    expect(received.map(({ body }) => body).toSorted()).toEqual(bodies.toSorted())
    const rolled = received.filter(({ properties }) => Number(properties['TIMER_ROLL_TIMES']) > 0)
    expect(rolled).toHaveLength(3)
  })
}

/** As a broker saved it last in `config/timercheck`. */
async function savedProgress(
  dataDirectory: string,
): Promise<{ readonly nextSlotMs: number; readonly queueOffset: number }> {
  const saved = await readFile(join(dataDirectory, 'config', 'timercheck'))
  return {
    nextSlotMs: Number(saved.readBigInt64BE(0)),
    queueOffset: Number(saved.readBigInt64BE(16)),
  }
}
