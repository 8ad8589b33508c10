/**
 * Goal: a request passes as bytes exactly when the guard of decoded requests lets it pass, in both
 * encodings, with any text in its fields.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { AccessGuard } from '../../../../net/broker/access/access-guard.ts'
import { AccessTables } from '../../../../net/broker/access/access-tables.ts'
import { FrameGuard } from '../../../../net/broker/access/frames/frame-guard.ts'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { signRequest } from '../../../../net/protocol/request-signature.ts'
import { RequestScanner } from '../../../../net/protocol/scanner/request-scanner.ts'
import { REQUEST_BYTES, REQUEST_COUNT } from '../../../../net/protocol/scanner/scanned-request.ts'
import { encodeFrame } from '../../../../net/remoting/command-codec.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'
import { FrameSplitter } from '../../../../net/remoting/frame-splitter.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { reservedMemory } from '../../../helpers/reserved-memory.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'

const ALICE = { accessKey: 'alice', secretKey: 'pässword, '.repeat(9) }
const CONNECTION = {
  remoteHost: '10.0.0.7',
  remotePort: 1,
  remoteAddress: '10.0.0.7:1',
} as Connection
let folder: string
let tables: AccessTables
let guard: AccessGuard
let scanner: RequestScanner
let frameGuard: FrameGuard

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'agena-access-'))
  tables = new AccessTables(folder)
  const { config } = parseBrokerConfig({ defaults: { accessControl: 'enforce' } })
  guard = new AccessGuard({
    retryOwnersOf: (topic) => [{ group: topic.slice('%RETRY%'.length) }],
    config,
    tables,
    logger: silentLogger,
  })
  scanner = new RequestScanner(reservedMemory(16 << 20))
  frameGuard = new FrameGuard(scanner, guard)
  const alice = { name: ALICE.accessKey, password: ALICE.secretKey } as const
  tables.putUser({ ...alice, type: 'Normal', status: 'enable' })
  await allow(['Topic:Orders', 'Group:readers'])
})
afterAll(() => rm(folder, { recursive: true }))

async function allow(resources: readonly string[]): Promise<void> {
  const custom = resources.map((resource) => {
    return { resource, actions: ['Pub', 'Sub'] as const, sourceIps: [], decision: 'Allow' as const }
  })
  tables.putPolicies('User:alice', { custom, defaults: [] })
}

/** What both guards say about a request. */
function verdicts(request: RemotingCommand): [asBytes: boolean, decoded: boolean] {
  let asBytes = false
  const frame = encodeFrame(request)
  const splitter = new FrameSplitter(
    {
      onFrame: (raw) => {
        asBytes = frameGuard.passes(raw, CONNECTION)
        return true
      },
    },
    1 << 20,
  )
  splitter.feed(frame, frame.length)
  try {
    guard.check(request, CONNECTION)
    return [asBytes, true]
  } catch {
    // A refusal is the answer that the test wants.
    return [asBytes, false]
  }
}

const TEXTS = ['plain', 'KEYS\u0001a "b"\\c\u0002', 'ünïcode – 😀', '\u0000\t/']
const CASES = (['JSON', 'ROCKETMQ'] as const).flatMap((encoding) =>
  TEXTS.flatMap((text) => [
    { encoding, code: RequestCode.SEND_MESSAGE_V2, fields: sendFields('Orders', { i: text }) },
    {
      encoding,
      code: RequestCode.PULL_MESSAGE,
      fields: pullFields('Orders', { subscription: text }),
    },
  ]),
)

it.each(CASES)(
  'a signed request of code $code passes ($encoding)',
  ({ encoding, code, fields }) => {
    const signed = requestOf(code, fields, Buffer.from('body'), encoding)
    signRequest(signed, ALICE)
    expect(verdicts(signed)).toEqual([true, true])
    signed.body = Buffer.from('bodY')
    expect(verdicts(signed)).toEqual([false, false])
  },
)

it('a signature counts for a text of any length', () => {
  for (let length = 0; length < 2400; length += length < 300 || length > 1900 ? 1 : 97) {
    const request = requestOf(
      RequestCode.SEND_MESSAGE_V2,
      sendFields('Orders'),
      Buffer.alloc(length, 7),
    )
    signRequest(request, ALICE)
    expect(verdicts(request), `${length} bytes`).toEqual([true, true])
    request.body = Buffer.alloc(length + 1, 7)
    expect(verdicts(request), `${length} bytes`).toEqual([false, false])
  }
})

it('requests that are checked together pass up to the first altered one (seeded)', () => {
  const host = scanner.memory.allot(8)
  host.set([10, 0, 0, 7])
  const random = new SeededRandom()
  for (let round = 0; round < 100; round += 1) {
    const altered = random.below(REQUEST_COUNT + 1)
    for (let lane = 0; lane < REQUEST_COUNT; lane += 1) {
      const body = random.bytes(1 + random.below(random.pick([130, 2400])))
      const request = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), body)
      signRequest(request, ALICE)
      // This also looks up the permission.
      if (lane === 0) expect(verdicts(request)).toEqual([true, true])
      if (lane === altered) body[random.below(body.length)]! ^= 1 << random.below(8)
      const frame = encodeFrame(request)
      const at = scanner.memory.allotAt(frame.length)
      frame.copy(scanner.memory.bytes, at)
      scanner.scanRequest(at, at + frame.length, scanner.requestsAt + lane * REQUEST_BYTES)
    }
    const passed = frameGuard.checkRequests(
      scanner.requestsAt,
      REQUEST_COUNT,
      host.byteOffset,
      host.length,
    )
    expect(passed, `seed ${random.seed}, round ${round}`).toBe(altered)
  }
})

it('values are signed in the order of their names, however alike these are (seeded)', () => {
  const random = new SeededRandom()
  const starts = ['x', 'Access', 'Signatu', 'sixsix', 'seven77', 'eight888']
  const ends = ['', '\0', '\0\0', 'a', 'b', 'aa', '\u007f']
  for (let round = 0; round < 200; round += 1) {
    const more = Array.from({ length: 12 }, (_, index) => [
      random.pick(starts) + random.pick(ends),
      `value ${index}`,
    ])
    const fields = sendFields('Orders', Object.fromEntries(more))
    const encoding = random.pick(['JSON', 'ROCKETMQ'] as const)
    const request = requestOf(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from('body'), encoding)
    signRequest(request, ALICE)
    expect(verdicts(request), `seed ${random.seed}, round ${round}`).toEqual([true, true])
  }
})

it.each(['é', 'sixsixé', 'seven77é'])('a request with the field %s is decoded', (name) => {
  const request = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders', { [name]: 'x' }))
  signRequest(request, ALICE)
  expect(verdicts(request)).toEqual([false, true])
})

it('nothing else passes', () => {
  const foreign = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Letters'))
  signRequest(foreign, ALICE)
  const unsigned = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'))
  const unknown = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'))
  signRequest(unknown, { ...ALICE, accessKey: 'bob' })
  for (const request of [foreign, unsigned, unknown])
    expect(verdicts(request)).toEqual([false, false])
})

it('each user signs with its own password, of any length', () => {
  const users = [1, 64, 65, 200].map((length) => {
    const [name, password] = [`user${length}`, 'p'.repeat(length)]
    tables.putUser({ name, password, type: 'Super', status: 'enable' })
    return { accessKey: name, secretKey: password }
  })
  for (const body of [Buffer.alloc(1), Buffer.alloc(3000)]) {
    for (const user of users) {
      for (const { secretKey } of users) {
        const request = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), body)
        signRequest(request, { ...user, secretKey })
        const isOwn = secretKey === user.secretKey
        expect(verdicts(request)).toEqual([isOwn, isOwn])
      }
    }
  }
})

it('a change of users or policies counts at once', async () => {
  const request = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'))
  signRequest(request, ALICE)
  expect(verdicts(request)).toEqual([true, true])
  const changes = [
    () => allow(['Topic:Other']),
    () => allow(['Topic:Orders']),
    () => tables.putUser({ name: 'alice', password: 'new', type: 'Normal', status: 'enable' }),
  ]
  const seen = []
  for (const change of changes) {
    change()
    seen.push(verdicts(request))
  }
  expect(seen).toEqual([
    [false, false],
    [true, true],
    [false, false],
  ])
})
