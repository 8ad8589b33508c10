/**
 * Goal: messages with a delivery time outlive a broker that was killed and stayed down for longer
 * than the wheel reaches, although their segments have expired meanwhile, and a clock that is set.
 * Method: real processes, for which a file says how far the clock is off.
 */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { encodeProperties } from '../../../engine/format/properties-codec.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { KilledBroker, SMALL_FILES } from '../../crash/kills/killed-broker.ts'
import { sendFields } from '../../helpers/running-standalone.ts'
import { segmentNames } from '../../helpers/segment-names.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SET_CLOCK = new URL('../../helpers/set-clock.js', import.meta.url).href
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const DOWN_MS = 16 * DAY_MS
const WAIT = { timeout: 15_000, interval: 50 }

test('waiting messages come once after 16 days of downtime, and when the clock jumps', async () => {
  using folder = temporaryFolder('timed-clock')
  const clockFile = join(folder.path, 'clock')
  const directory = join(folder.path, 'data')
  const env = { NODE_OPTIONS: `--import=${SET_CLOCK}`, AGENA_CLOCK_FILE: clockFile }
  const start = () => KilledBroker.start(directory, SMALL_FILES, { env })
  const segments = () => segmentNames(join(directory, 'commitlog'))
  writeFileSync(clockFile, '0')
  let broker = await start()
  try {
    const send = async (key: string, properties: Readonly<Record<string, string>> = {}) => {
      const all = new Map(Object.entries({ UNIQ_KEY: key, ...properties }))
      const fields = sendFields('T', { i: encodeProperties(all).toString() })
      const answer = await broker.ask(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from(key))
      expect(answer).toMatchObject({ code: 0 })
      return answer.extFields.get('recallHandle') ?? ''
    }
    const delivered = async () => (await broker.readAll('T', 0)).map(({ body }) => body.toString())
    const later = (delayMs: number) => ({ TIMER_DELAY_MS: String(delayMs) })
    await send('3 days', later(3 * DAY_MS))
    await send('2 days', later(2 * DAY_MS))
    await send('5 hours', later(5 * HOUR_MS))
    const recallHandle = await send('recalled', later(2.5 * DAY_MS))
    // Message and tombstone are stored again in between, but not at the same time.
    writeFileSync(clockFile, String(HOUR_MS))
    const recall = { topic: 'T', recallHandle }
    expect(await broker.ask(RequestCode.RECALL_MESSAGE, recall)).toMatchObject({ code: 0 })
    // The messages that wait are in the first of three segments.
    const body = Buffer.alloc(200_000)
    for (let count = 0; count < 12; count += 1) {
      await broker.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Others'), body)
    }
    const [first = ''] = segments()
    await broker.kill()

    writeFileSync(clockFile, String(DOWN_MS))
    broker = await start()
    await broker.ask(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
    const late = ['5 hours', '2 days', '3 days']
    await expect.poll(delivered, WAIT).toEqual(late)
    await expect.poll(segments, WAIT).not.toContain(first)

    writeFileSync(clockFile, String(DOWN_MS - HOUR_MS))
    await send('after the jump', later(300))
    await expect.poll(delivered, WAIT).toEqual([...late, 'after the jump'])
    await send('an hour before the next', later(HOUR_MS))
    writeFileSync(clockFile, String(DOWN_MS + 1000))
    const all = [...late, 'after the jump', 'an hour before the next']
    await expect.poll(delivered, WAIT).toEqual(all)
    await broker.kill()
    broker = await start()
    await send('the last', later(100))
    await expect.poll(delivered, WAIT).toEqual([...all, 'the last'])
  } finally {
    broker.end()
  }
})
