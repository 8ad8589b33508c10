/**
 * Goal: a signed send that comes in a burst is stored, answered or refused like one that takes the
 * slow path, also while users and permissions change.
 * Method: two brokers with access control get the same bytes on connections that stay open, and one
 * of them takes no bursts.
 */
import { createHmac } from 'node:crypto'
import { afterEach, expect, it, vi } from 'vitest'
import { FastSends } from '../../../../../net/broker/send/fast/fast-sends.ts'
import { AdminClient } from '../../../../../net/client/admin/index.ts'
import type { AclInfo, UserInfo } from '../../../../../net/protocol/access.ts'
import { ResponseCode } from '../../../../../net/protocol/response-code.ts'
import { RunningStandalone } from '../../../../helpers/running-standalone.ts'
import { SeededRandom } from '../../../../helpers/seeded-random.ts'
import { javaSendFrame } from '../../../protocol/java-send-frame.ts'
import { jsonFrame } from '../../../protocol/request-fuzz.ts'
import { piecesOf, RawSender, storedIn } from '../raw-sends.ts'

const ADMIN = { accessKey: 'admin', secretKey: 'admin-password' }
/** One of them is longer than a block of the hash. */
const PASSWORDS: Readonly<Record<string, string>> = {
  alice: 'alice-password',
  bruno: 'pässword, '.repeat(9),
}
const { SUCCESS, NO_PERMISSION } = ResponseCode
const FRAME_COUNT = 300
const PREFIX_BYTES = 8
const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'

afterEach(() => vi.restoreAllMocks())

interface Send {
  readonly frame: Buffer
  readonly user: string
  readonly topic: string
  readonly isAltered: boolean
}

/** Signs a frame as Java's client does (AclClientRPCHook). */
function signed(frame: Buffer, accessKey: string, password: string): Buffer {
  const bodyAt = PREFIX_BYTES + (frame.readInt32BE(4) & 0xff_ffff)
  const header = frame.toString('utf8', PREFIX_BYTES, bodyAt)
  const body = frame.subarray(bodyAt)
  const fields: Record<string, string> = { ...JSON.parse(header).extFields, AccessKey: accessKey }
  const values = Object.keys(fields)
    .sort()
    .map((name) => fields[name])
  const hmac = createHmac('sha1', password).update(values.join('')).update(body)
  const more = `,"AccessKey":"${accessKey}","Signature":"${hmac.digest('base64')}"}`
  return jsonFrame(header.replace('}', more), body)
}

/** Changes one byte of the signature, of a signed value or of the body. */
function alter(frame: Buffer, random: SeededRandom): void {
  const signatureAt = frame.indexOf('"Signature":"') + '"Signature":"'.length
  const bornAt = frame.indexOf('"g":"') + '"g":"'.length
  // The last character has unused bits.
  const at = random.pick([signatureAt + random.below(26), bornAt + 12, frame.length - 1])
  const before = String.fromCharCode(frame[at]!)
  const others = at === bornAt + 12 ? '0123456789' : BASE64
  frame.write(random.pick([...others].filter((other) => other !== before)), at)
}

function sendOf(random: SeededRandom, opaque: number): Send {
  const user = random.pick(['alice', 'alice', 'bruno'])
  // Of one length, so that their headers have the same layouts.
  const topic = random.pick(['Orders', 'Orders', 'Trades'])
  const key = `UNIQ_KEY\\u0001KEY-${String(opaque).padStart(6, '0')}`
  const more = random.pick(['', `\\u0002KEYS\\u0001${'k'.repeat(random.below(20))}`])
  const values = {
    opaque,
    queueId: random.below(4),
    bornTimestamp: 1_700_000_000_000 + random.below(1000),
    properties: `${key}${more}\\u0002TAGS\\u0001TagA`,
  }
  const body = random.bytes(1 + random.below(random.pick([130, 130, 5000])))
  const frame = signed(javaSendFrame(values, topic, body), user, PASSWORDS[user]!)
  const isAltered = random.below(40) === 0
  if (isAltered) alter(frame, random)
  return { frame, user, topic, isAltered }
}

function startBroker(): Promise<RunningStandalone> {
  return RunningStandalone.start({
    accessControl: 'enforce',
    initAuthenticationUser: ADMIN,
    innerClientCredentials: ADMIN,
    store: { segmentBytes: 64 * 1024 * 1024 },
  })
}

/** Changes what users may do, and who may send where afterwards. */
type Step = readonly [
  change: (access: AdminClient['access'], broker: string) => Promise<void>,
  allowed: readonly string[],
]

function userOf(username: string, password: string): UserInfo {
  return { username, password, userType: 'Normal', userStatus: 'enable' }
}

function mayPublish(user: string, topic: string, sourceIps?: string[]): AclInfo {
  const entries = [{ resource: `Topic:${topic}`, actions: ['Pub'], sourceIps, decision: 'Allow' }]
  return { subject: `User:${user}`, policies: [{ policyType: 'Custom', entries }] }
}

const STEPS: readonly Step[] = [
  [
    async (access, broker) => {
      for (const [username, password] of Object.entries(PASSWORDS)) {
        await access.createUser(broker, userOf(username, password))
        await access.createAcl(broker, mayPublish(username, 'Orders'))
      }
      await access.createAcl(broker, mayPublish('alice', 'Trades'))
    },
    ['alice Orders', 'alice Trades', 'bruno Orders'],
  ],
  [
    (access, broker) => access.deleteAcl(broker, 'User:alice', 'Topic:Orders'),
    ['alice Trades', 'bruno Orders'],
  ],
  [(access, broker) => access.updateUser(broker, userOf('bruno', 'another')), ['alice Trades']],
  [
    (access, broker) => access.createAcl(broker, mayPublish('alice', 'Orders')),
    ['alice Orders', 'alice Trades'],
  ],
  [(access, broker) => access.deleteUser(broker, 'alice'), []],
]

it('signed sends in bursts are stored, answered and refused like other sends', async () => {
  const bursts = vi.spyOn(FastSends.prototype, 'take')
  await using quick = await startBroker()
  vi.spyOn(FastSends, 'open').mockReturnValueOnce(undefined)
  await using plain = await startBroker()
  const nameServers = [quick.server.nameServerAddress]
  await using admin = new AdminClient({ nameServers, credentials: ADMIN })
  using quickSender = new RawSender(quick)
  using plainSender = new RawSender(plain)
  const random = new SeededRandom()
  const why = `seed ${random.seed}`
  const brokers = [quick, plain].map(({ server }) => server.brokerAddress)
  let takenBytes = 0
  for (const [step, [change, allowed]] of STEPS.entries()) {
    for (const broker of brokers) await change(admin.access, broker)
    const sends = Array.from({ length: FRAME_COUNT }, (_, index) =>
      sendOf(random, step * FRAME_COUNT + index),
    )
    const pieces = piecesOf(
      sends.map(({ frame }) => frame),
      random,
    )
    bursts.mockClear()
    const answers = await quickSender.send(pieces, sends.length)
    for (const [index, { value }] of bursts.mock.results.entries()) {
      takenBytes += value - bursts.mock.calls[index]![1]
    }
    expect(answers, why).toEqual(await plainSender.send(pieces, sends.length))
    for (const [index, { user, topic, isAltered }] of sends.entries()) {
      const mayPass = allowed.includes(`${user} ${topic}`) && !isAltered
      const code = mayPass ? SUCCESS : NO_PERMISSION
      expect(answers.get(step * FRAME_COUNT + index)?.code, why).toBe(code)
    }
  }
  expect(storedIn(quick), why).toEqual(storedIn(plain))
  expect(takenBytes).toBeGreaterThan(FRAME_COUNT * 100)
  const [quickState, plainState] = await Promise.all(brokers.map((at) => admin.brokers.runtime(at)))
  expect(quickState?.get('accessRefused')).toBe(plainState?.get('accessRefused'))
})

it('a signature that is spelled in another way counts as before', async () => {
  await using broker = await startBroker()
  using sender = new RawSender(broker)
  const frame = signed(javaSendFrame({ opaque: 1 }), ADMIN.accessKey, ADMIN.secretKey)
  const bare = frame.toString('latin1').replace('="}', ' "}')
  for (const bytes of [frame, frame, Buffer.from(bare, 'latin1'), frame]) {
    const answers = await sender.send([bytes], 1)
    expect(answers.get(1)?.code).toBe(SUCCESS)
  }
})

it('a permission for one host counts for no other', async () => {
  await using broker = await startBroker()
  const { brokerAddress, nameServerAddress } = broker.server
  await using admin = new AdminClient({ nameServers: [nameServerAddress], credentials: ADMIN })
  await admin.access.createUser(brokerAddress, userOf('alice', PASSWORDS['alice']!))
  await admin.access.createAcl(brokerAddress, mayPublish('alice', 'TopicTest', ['127.0.0.1']))
  using allowed = new RawSender(broker)
  using other = new RawSender(broker, '127.0.0.2')
  const frame = signed(javaSendFrame({ opaque: 1 }), 'alice', PASSWORDS['alice']!)
  const codes = []
  for (const sender of [allowed, allowed, other, allowed]) {
    const answers = await sender.send([frame], 1)
    codes.push(answers.get(1)?.code)
  }
  expect(codes).toEqual([SUCCESS, SUCCESS, NO_PERMISSION, SUCCESS])
})

it('sends keep their order, whichever path each takes', async () => {
  await using broker = await startBroker()
  using sender = new RawSender(broker)
  // Those without a unique key take the slow path, and the first one has to wait for its topic.
  const frames = Array.from({ length: 40 }, (_, opaque) => {
    const values = opaque % 3 === 0 ? { opaque, properties: 'TAGS\\u0001A' } : { opaque }
    return signed(javaSendFrame(values), ADMIN.accessKey, ADMIN.secretKey)
  })
  const answers = await sender.send([Buffer.concat(frames)], frames.length)
  for (const [opaque, { extFields }] of answers) expect(extFields?.queueOffset).toBe(String(opaque))
})
