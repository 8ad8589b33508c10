/**
 * Kills a SYNC_MASTER or its slave again and again while producers send. Every message with code 0
 * has to be in the files of both, also before the killed one starts again.
 */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { segmentName } from '../../engine/format/segment-name.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { BrokerPair } from '../helpers/broker-pair.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { asProcess } from '../helpers/replicas/process-kind.ts'
import { sendFields } from '../helpers/running-standalone.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import { until } from '../helpers/until.ts'

const KILLS = isLong ? 250 : 4
const SENDERS = 16
/** Before each kill. */
const ACKNOWLEDGED_MIN = 30
const LIFE_MS_MAX = 400
const BODY_BYTES_MAX = 2_000
const SEGMENT_BYTES = 1024 * 1024
const MASTER = [
  'brokerRole=SYNC_MASTER',
  'slaveTimeout=500',
  `mappedFileSizeCommitLog=${SEGMENT_BYTES}`,
]
const SIDES = ['master', 'slave'] as const
type Side = (typeof SIDES)[number]

vi.setConfig({ testTimeout: KILLS * 60_000 })

class KilledPair extends BrokerPair {
  /** Bodies of acknowledged messages by their physical offset. */
  readonly acknowledged = new Map<number, Buffer>()
  readonly random = new SeededRandom()

  async startSide(side: Side): Promise<void> {
    await this.start(
      side,
      asProcess(),
      side === 'master' ? MASTER : [`slaveOf=${this.masterAddress}`],
    )
  }

  /** Sends one message after the other until `isOver`. */
  async send(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      const body = this.random.bytes(1 + this.random.below(BODY_BYTES_MAX))
      // A killed master does not answer.
      const answer = await this.ask(
        'master',
        RequestCode.SEND_MESSAGE_V2,
        sendFields('T'),
        body,
      ).catch(() => undefined)
      if (answer === undefined) return
      const id = answer.extFields.get('msgId') ?? ''
      if (answer.code === 0) this.acknowledged.set(Number.parseInt(id.slice(-16), 16), body)
    }
  }

  /** Physical offsets of acknowledged messages that the files of a broker do not have. */
  missing(side: Side): number[] {
    const segments = new Map<number, Buffer>()
    const segmentOf = (start: number): Buffer => {
      const path = this.path(side, `commitlog/${segmentName(start)}`)
      const segment = segments.get(start) ?? readFileSync(path)
      segments.set(start, segment)
      return segment
    }
    return [...this.acknowledged]
      .filter(([offset, body]) => {
        const place = offset % SEGMENT_BYTES
        const segment = segmentOf(offset - place)
        return !segment.subarray(place, place + segment.readInt32BE(place)).includes(body)
      })
      .map(([offset]) => offset)
  }
}

test('kill -9 of master or slave loses no acknowledged message on either', async () => {
  await using pair = new KilledPair()
  const { random } = pair
  for (const side of SIDES) await pair.startSide(side)
  for (let kill = 0; kill < KILLS; kill += 1) {
    await pair.inSync()
    const wantedCount = pair.acknowledged.size + ACKNOWLEDGED_MIN
    let isOver = false
    const senders = Array.from({ length: SENDERS }, () => pair.send(() => isOver))
    await until(() => pair.acknowledged.size >= wantedCount)
    await sleep(random.below(LIFE_MS_MAX))
    const side = SIDES[kill % SIDES.length]!
    await pair.kill(side)
    isOver = true
    await Promise.all(senders)
    const why = `seed ${random.seed}, kill ${kill} of the ${side}`
    for (const each of SIDES) expect(pair.missing(each), `${each}, ${why}`).toEqual([])
    await pair.startSide(side)
  }
  for (const each of SIDES) expect(pair.missing(each), `${each}, ${random.seed}`).toEqual([])
  console.log(`seed ${random.seed}: ${pair.acknowledged.size} messages acknowledged`)
})
