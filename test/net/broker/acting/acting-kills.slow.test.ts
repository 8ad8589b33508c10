/**
 * Goal: while a master is killed again and again, its slave and it together deliver every delayed
 * message and every timed one, none early, and few twice.
 * Method: messages with random delays are sent whenever the master is there. In the end, all that
 * were acknowledged are looked for on the master and on the one of another group.
 */
import { expect, it } from 'vitest'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { messagesIn, type StoredMessage } from '../../../../engine/format/stored-message.ts'
import { NameServer } from '../../../../net/namesrv/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { asProcess } from '../../../helpers/replicas/process-kind.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'

const { PULL_MESSAGE, SEND_MESSAGE_V2 } = RequestCode
const QUEUE_COUNT = 4
const LEVELS_MS = [1_000, 2_000, 4_000]
const KILL_COUNT = 3
const TEST_TIMEOUT_MS = 240_000
const ACTING = [
  'enableSlaveActingMaster=true',
  'enableRemoteEscape=true',
  'mappedFileSizeCommitLog=1048576',
]
/** What one broker delivered this shortly before the other took over may come twice. */
const UNKNOWN_MS = 3_000

const TICK_MS_MAX = 100

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

async function readAll(pair: BrokerPair, member: string): Promise<readonly StoredMessage[]> {
  const found: StoredMessage[] = []
  for (let queueId = 0; queueId < QUEUE_COUNT; queueId += 1) {
    for (let queueOffset = 0; ;) {
      const fields = pullFields('T', { queueId, queueOffset })
      const { code, body } = await pair.ask(member, PULL_MESSAGE, fields)
      const messages = code === 0 ? [...messagesIn(body)] : []
      if (messages.length === 0) break
      found.push(...messages)
      queueOffset = messages.at(-1)!.queueOffset + 1
    }
  }
  return found
}

interface Sending {
  readonly pair: BrokerPair
  readonly random: SeededRandom
  /** The earliest time of delivery of each message. */
  readonly sent: Map<string, number>
}

async function sendSome({ pair, random, sent }: Sending, untilMs: number): Promise<void> {
  while (Date.now() < untilMs) {
    const key = `m${sent.size}`
    const level = random.below(LEVELS_MS.length)
    const isTimed = random.below(2) === 0
    const dueMs = Date.now() + LEVELS_MS[level]!
    const properties = new Map([['UNIQ_KEY', key]])
    if (isTimed) properties.set('TIMER_DELIVER_MS', String(dueMs))
    else properties.set('DELAY', String(level + 1))
    const i = encodeProperties(properties).toString()
    const fields = sendFields('T', { e: random.below(QUEUE_COUNT), i })
    const { code } = await pair.ask(pair.masterAddress, SEND_MESSAGE_V2, fields, Buffer.from(key))
    // The level's time counts from the store time, which messages of one tick share.
    if (code === 0) sent.set(key, isTimed ? dueMs : dueMs - TICK_MS_MAX)
    await pause(random.below(10))
  }
}

/** The time in which one broker took over from the other. */
type Change = readonly [fromMs: number, untilMs: number]

function faultsOf(
  received: readonly StoredMessage[],
  sent: ReadonlyMap<string, number>,
  changes: readonly Change[],
) {
  const deliveries = new Map<string, readonly number[]>()
  const timesOf = (key: string) => deliveries.get(key) ?? []
  for (const { body, storeTimestampMs } of received) {
    deliveries.set(body.toString(), [...timesOf(body.toString()), storeTimestampMs])
  }
  const isAtChange = (ms: number) =>
    changes.some(([fromMs, untilMs]) => ms > fromMs - UNKNOWN_MS && ms <= untilMs)
  const keys = [...sent.keys()]
  return {
    lost: keys.filter((key) => !deliveries.has(key)),
    early: keys.filter((key) => timesOf(key).some((ms) => ms < sent.get(key)!)),
    repeated: keys.filter((key) => {
      return timesOf(key).length > (isAtChange(Math.min(...timesOf(key))) ? 2 : 1)
    }),
  }
}

it(
  'loses no message over several kills, delivers none early, and few twice',
  async () => {
    const random = new SeededRandom()
    await using nameServer = await NameServer.start({
      port: 0,
      supportActingMaster: true,
      notifyMinBrokerIdChanged: true,
    })
    await using pair = new BrokerPair(nameServer.address, ['messageDelayLevel=1s 2s 4s'])
    const other = await pair.startBroker('other', ['brokerName=other'])
    await pair.ask(other.address, SEND_MESSAGE_V2, sendFields('T'), Buffer.from('first'))
    const sent = new Map<string, number>()
    const changes: Change[] = []
    const change = async (action: () => Promise<unknown>): Promise<void> => {
      const fromMs = Date.now()
      await action()
      changes.push([fromMs, Date.now()])
    }

    await pair.start('master', asProcess(), ACTING)
    await pair.startSlave(ACTING)
    for (let kill = 0; kill < KILL_COUNT; kill += 1) {
      await pair.inSync()
      await sendSome({ pair, random, sent }, Date.now() + 3_000 + random.below(2_000))
      await change(() => pair.kill('master'))
      await pause(random.below(6_000))
      await change(() => pair.start('master', asProcess(), ACTING).then(() => pair.inSync()))
    }
    // These last messages are delivered after any duplicates of the others.
    await pause(Math.max(0, Math.max(...sent.values()) - Date.now()))
    await sendSome({ pair, random, sent }, Date.now() + 200)
    const faults = async () => {
      const received = [...(await readAll(pair, 'master')), ...(await readAll(pair, 'other'))]
      return faultsOf(received, sent, changes)
    }
    const message = `seed ${random.seed}, ${sent.size} messages`
    await expect
      .poll(faults, { interval: 500, message })
      .toEqual({ lost: [], early: [], repeated: [] })
  },
  TEST_TIMEOUT_MS,
)
