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
import { encodeFrame } from '../../../../net/remoting/command-codec.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'
import { FrameSplitter } from '../../../../net/remoting/frame-splitter.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { reservedMemory } from '../../../helpers/reserved-memory.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'

const ALICE = { accessKey: 'alice', secretKey: 'pässword, '.repeat(9) }
const CONNECTION = {
  remoteHost: '10.0.0.7',
  remotePort: 1,
  remoteAddress: '10.0.0.7:1',
} as Connection
let folder: string
let tables: AccessTables
let guard: AccessGuard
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
  frameGuard = new FrameGuard(new RequestScanner(reservedMemory(16 << 20)), guard)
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
  for (let length = 0; length < 2400; length += length < 140 || length > 1900 ? 1 : 97) {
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

it('nothing else passes', () => {
  const foreign = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Letters'))
  signRequest(foreign, ALICE)
  const unsigned = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'))
  const unknown = requestOf(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'))
  signRequest(unknown, { ...ALICE, accessKey: 'bob' })
  for (const request of [foreign, unsigned, unknown])
    expect(verdicts(request)).toEqual([false, false])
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
