/**
 * Goal: a broker takes over the messages with a delivery time from one of the other kind that was
 * killed: each comes once, and no recalled one.
 * Method: messages that were delivered, stored again in between, recalled, and stored just before
 * the kill. Both brokers store again what has to wait for more than {@link ROLL_MS}. Only
 * `--long` waits until the killed broker has done so, too.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Producer } from '../../net/client/index.ts'
import { isLong } from '../helpers/crash-lane.ts'
import type { Side } from './cluster.ts'
import { TIMER_FLUSHES } from './java-peers.ts'
import { describeSide } from './lane.ts'
import { Suite } from './suite.ts'

const ROLL_MS = 12_000
const SETTINGS = {
  recallMessageEnable: 'true',
  mappedFileSizeTimerLog: '1048576',
  timerRollWindowSlot: String(ROLL_MS / 1000),
}
const SOON_MS = 1_000
/** These messages are stored again by the second broker, with `--long` also by the first. */
const ROLLED_MS = isLong ? 32_000 : 17_000
const EACH_COUNT = 3
const LATER_MS = 11_000
/** Time until the next message is due or stored again. A kill after that may repeat it. */
const QUIET_MS = 9_000
const TOPIC = 'Waiting'
const WAIT = { timeout: 60_000, interval: 100 }

describeSide('agena', 'timed messages in a store of a killed Apache RocketMQ', () => {
  exchange('java', 'agena')
})

describeSide('agena', 'timed messages for Apache RocketMQ in a store of a killed broker', () => {
  exchange('agena', 'java')
})

function exchange(writer: Side, reader: Side): void {
  const suite = new Suite(writer, writer === 'java' ? { ...SETTINGS, ...TIMER_FLUSHES } : SETTINGS)

  test('come once', async () => {
    await suite.createTopic(TOPIC, 1)
    const { nameServer, dataDirectory } = suite.cluster
    await using producer = await Producer.start({ nameServers: [nameServer], group: 'P-killed' })
    const bodies: string[] = []
    const send = (body: string, delayMs: number) => producer.send({ topic: TOPIC, body, delayMs })
    const sendAll = async (name: string, delayMs: number) => {
      for (let number = 0; number < EACH_COUNT; number += 1) {
        await send(`${name} ${number}`, delayMs)
        bodies.push(`${name} ${number}`)
      }
    }
    const saved = () => savedProgress(dataDirectory)
    const pass = (timeMs: number) =>
      expect.poll(async () => (await saved()).nextSlotMs, WAIT).toBeGreaterThan(timeMs)

    await sendAll('delivered', SOON_MS)
    await pass(Date.now() + SOON_MS)
    await sendAll('rolled', ROLLED_MS)
    if (isLong) await pass(Date.now() + ROLL_MS)
    const quietUntilMs = Date.now() + QUIET_MS
    await sendAll('later', LATER_MS)
    const recalled = await send('recalled', LATER_MS)
    await producer.recall(TOPIC, recalled.recallHandle!)
    // RocketMQ forgets a recall that it has not entered into its wheel when the message is due.
    const end = bodies.length + ['recalled', 'recall'].length + (isLong ? EACH_COUNT : 0)
    await expect.poll(async () => (await saved()).queueOffset, WAIT).toBeGreaterThanOrEqual(end)
    await sendAll('last', LATER_MS)
    await suite.cluster.kill()
    const mayRepeat = Date.now() >= quietUntilMs

    await suite.continueWith(reader, SETTINGS)
    const received = await suite.consume({ topic: TOPIC, group: 'G-after' }, bodies.length)
    const all = received.map(({ body }) => body)
    expect((mayRepeat ? [...new Set(all)] : all).toSorted()).toEqual(bodies.toSorted())
    const rolled = received.filter(({ properties }) => Number(properties['TIMER_ROLL_TIMES']) > 0)
    if (isLong) expect(new Set(rolled.map(({ body }) => body)).size).toBe(EACH_COUNT)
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
