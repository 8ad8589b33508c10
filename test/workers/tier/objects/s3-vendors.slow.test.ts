import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import process from 'node:process'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { MIB } from '../../../../engine/base/units.ts'
import { S3_MISSING, type S3Server, startS3Server } from '../../../../scripts/s3/s3-server.ts'
import type { ObjectStore, TierAccess } from '../../../../workers/tier/object-store.ts'
import { type ObjectsOptions, openObjects } from '../../../../workers/tier/objects/open-objects.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'
import {
  ODD_NAME,
  ONE,
  TWO,
  testContent,
  testContract,
  testVersions,
  UNAVAILABLE,
} from './contract.ts'
import {
  type Call,
  ENDPOINT,
  type Mock,
  pass,
  type Reply,
  type Rule,
  rejection,
  startMock,
  VENDORS,
  without,
} from './vendor-mocks.ts'

const HOUR_MS = 3_600_000
const PATIENT = { retryMs: 60_000 }

let server: S3Server
let mock: Mock
let access: TierAccess

function open(changes: Partial<TierAccess> = {}, options: ObjectsOptions = {}): ObjectStore {
  const store = openObjects({ ...access, ...changes }, { silenceMs: 60_000, ...options })
  onTestFinished(() => store.close())
  return store
}

function takeCalls(): string[] {
  return mock.calls.splice(0).map(({ method, url }) => `${method} ${url.pathname.split('/').pop()}`)
}

function keyOf({ headers }: Call): string {
  return /Credential=([^/]+)/.exec(headers['authorization']!)![1]!
}

/** Answers the next requests in this way, and then as `rest` does. */
function replying(replies: Reply[], rest: Rule = pass): Rule {
  return (call, forward) => replies.shift() ?? rest(call, forward)
}

describe.skipIf(S3_MISSING !== '')(`mocks in front of S3${S3_MISSING}`, () => {
  beforeAll(async () => {
    server = await startS3Server()
  })
  afterAll(() => server.stop())
  beforeEach(async () => {
    mock = await startMock(server)
    access = server.access(`${randomUUID()}/${ODD_NAME}`, ENDPOINT)
  })

  // Each has those parts of the contract that its differences touch.
  describe.each([
    ['OSS', [testContract]],
    ['COS', [testVersions]],
    ['GCS', [testContent, testVersions]],
    ['R2 without CRC-32', [testContent]],
    ['Ceph', [testVersions]],
  ] as const)('%s', (vendor, parts) => {
    beforeEach(() => {
      mock.rule = VENDORS[vendor]
    })
    for (const testPart of parts) testPart(open)
  })
  describe('probe', testProbe)
  describe('retries', testRetries)
  describe('corrections', testCorrections)
  describe('credentials', testCredentials)
})

function testProbe(): void {
  test('takes two writes in a new place, one afterwards, and a multipart upload', async () => {
    const store = open()
    const inParts = ['POST probe', 'PUT probe', 'POST probe']
    await Promise.all([store.create('a', ONE), store.put('a', ONE)])
    expect(takeCalls().slice(0, 6)).toEqual(['PUT probe', 'PUT probe', ...inParts, 'PUT a'])
    await open().create('b', ONE)
    expect(takeCalls()).toEqual(['PUT probe', ...inParts, 'PUT b'])
  })

  test.each([
    [501, 'NotImplemented', 'STORE_TIER_UNSUPPORTED'],
    [403, 'AccessDenied', 'STORE_TIER_UNAVAILABLE'],
  ])('reports %i %s for multipart uploads before any real write', async (status, name, code) => {
    mock.rule = (call, forward) =>
      call.method === 'POST' ? rejection(status, name) : forward(call)
    const message = expect.stringMatching(`multipart uploads.*${name}`)
    await expect(open().create('k', ONE)).rejects.toMatchObject({ code, message })
    expect(takeCalls()).not.toContain('PUT k')
  })

  test('uses MD5 where only multipart uploads lack CRC-32', async () => {
    mock.rule = (call, forward) =>
      call.body.includes('<ChecksumCRC32>') ? rejection(400, 'MalformedXML') : forward(call)
    await open().put('k', Buffer.alloc(9 * MIB))
    expect(mock.calls.at(-2)!.headers).toHaveProperty('content-md5')
  })

  test.each([
    { tierEncryption: 'AES256' },
    { tierEncryption: 'aws:kms', tierKmsKeyId: 'arn:aws:kms:eu-west-1:1:key/k' },
  ] as const)('satisfies a bucket that demands $tierEncryption', async (settings) => {
    const names = ['x-amz-server-side-encryption', 'x-amz-server-side-encryption-aws-kms-key-id']
    mock.rule = (call, forward) => {
      const given = names.flatMap((name) => call.headers[name] ?? []).join()
      const isNew = call.method.startsWith('P') && !call.url.searchParams.has('uploadId')
      if (!isNew && given !== '') return rejection(400, 'InvalidArgument')
      if (isNew && given !== Object.values(settings).join()) return rejection(403, 'AccessDenied')
      return forward(without(call, ...names))
    }
    await expect(open().create('k', ONE)).rejects.toThrow(/AccessDenied.*tierEncryption/)
    const store = open(settings)
    expect(await store.create('k', ONE)).toBe(true)
    await store.replace('k', TWO, (await store.versionOf('k'))!)
    await store.put('large', Buffer.alloc(9 * MIB))
    expect((await store.get('k'))?.bytes).toEqual(TWO)
  })

  test('names an encryption that the server lacks, and rejects a key without aws:kms', async () => {
    const message = expect.stringContaining('tierEncryption')
    const written = open({ tierEncryption: 'AES256' }).create('k', ONE)
    await expect(written).rejects.toMatchObject({ code: 'STORE_TIER_UNSUPPORTED', message })
    expect(() => open({ tierKmsKeyId: 'k' })).toThrow('tierEncryption=aws:kms')
    expect(() => open({ tierEncryption: 'aws:kms', tierKmsKeyId: 'a\nb' })).toThrow('ARN')
  })

  test('rejects a server that ignores all conditions, before any real write', async () => {
    mock.rule = (call, forward) => forward(without(call, 'if-none-match'))
    const store = open()
    const message = expect.stringMatching(/conditional write.*if-none-match: ignored/)
    const error = { code: 'STORE_TIER_UNSUPPORTED', message }
    await expect(store.create('k', ONE)).rejects.toMatchObject(error)
    expect(new Set(takeCalls())).toEqual(new Set(['PUT probe']))
    await expect(store.replace('k', ONE, 'old')).rejects.toMatchObject(error)
    expect(takeCalls()).toEqual([])
  })

  test('rejects OSS with versioning', async () => {
    mock.rule = (call, forward) =>
      'x-goog-date' in call.headers
        ? rejection(403, 'AccessDenied')
        : VENDORS.OSS(without(call, 'x-oss-forbid-overwrite'), forward)
    await expect(open().create('k', ONE)).rejects.toThrow(
      /if-none-match: HTTP 400 NotImplemented; x-oss-forbid-overwrite: ignored.*versioning/,
    )
  })

  test.each([
    [503, 'SlowDown'],
    [403, 'AccessDenied'],
    [400, 'KMS.DisabledException'],
  ])('does not take %i %s for a property of the server', async (status, code) => {
    mock.rule = replying([rejection(status, code)])
    const store = open({}, { retryMs: 0 })
    await expect(store.create('k', ONE)).rejects.toMatchObject(UNAVAILABLE)
    expect(await store.create('k', ONE)).toBe(true)
  })

  test('lets two writers probe at once, while every other response is lost', async () => {
    mock.rule = async (call, forward) => {
      const isLost = mock.calls.length % 2 === 1
      const reply = await VENDORS.COS(call, forward)
      return isLost ? rejection(500, 'InternalError') : reply
    }
    const writes = [ONE, TWO].map((bytes) => open({}, PATIENT).create('k', bytes))
    expect(new Set(await Promise.all(writes))).toEqual(new Set([false, true]))
  })
}

function testRetries(): void {
  test('repeats transient failures, and no denial', async () => {
    const store = open({}, PATIENT)
    await store.put('k', ONE)
    const codes = { ConditionalRequestConflict: 409, RequestTimeout: 400, SlowDown: 503 }
    const failures = Object.entries(codes).map(([code, status]) => rejection(status, code))
    mock.rule = replying([...failures, rejection(403, 'AccessDenied')])
    takeCalls()
    await expect(store.create('new', ONE)).rejects.toThrow('HTTP 403 AccessDenied')
    expect(takeCalls()).toHaveLength(4)
  })

  test("outlasts the limit of a key's writes, however short its retries are", async () => {
    mock.rule = replying([rejection(429, 'TooManyRequests'), rejection(429, 'SlowDown')])
    expect(await open({}, { retryMs: 0 }).create('k', ONE)).toBe(true)
  })

  test('keeps a multipart upload through failures, and the loss of its last response', async () => {
    const seen = new Set<string>()
    mock.rule = async (call, forward) => {
      const { search } = call.url
      const isFirst = search.includes('uploadId') && !seen.has(search)
      seen.add(search)
      const reply = await forward(call)
      return isFirst ? rejection(503, 'SlowDown') : reply
    }
    const store = open({}, { retryMs: 0 })
    await store.put('k', Buffer.alloc(9 * MIB))
    expect(takeCalls().slice(-3)).toEqual(['POST k', 'POST k', 'HEAD k'])
  })

  test('takes a conflict with a deleted object for no other writer', async () => {
    mock.rule = (call, forward) =>
      call.method === 'PUT' ? rejection(412, 'PreconditionFailed') : forward(call)
    await expect(open().create('k', ONE)).rejects.toMatchObject(UNAVAILABLE)
  })

  test('close ends the retries', async () => {
    mock.rule = () => rejection(503, 'SlowDown')
    const store = open({}, PATIENT)
    const calls = Promise.allSettled([store.get('k')])
    await until(() => mock.calls.length > 2)
    store.close()
    expect(await calls).toMatchObject([{ reason: UNAVAILABLE }])
  })

  test('does without a listing of unfinished uploads', async () => {
    mock.rule = () => rejection(501, 'NotImplemented')
    await open().discardUnfinished('log/', () => true)
    expect(mock.calls).toHaveLength(1)
  })
}

function testCorrections(): void {
  test.each([301, 400])("keeps the bucket's region from status %i", async (status) => {
    mock.rule = (call, forward) =>
      call.headers['authorization']!.includes('/eu-west-1/')
        ? forward(call)
        : rejection(status, 'WrongRegion', { 'x-amz-bucket-region': 'eu-west-1' })
    const store = open()
    for (const key of ['a', 'b']) await store.get(key)
    expect(takeCalls()).toEqual(['GET a', 'GET a', 'GET b'])
  })

  test("keeps the server's clock", async () => {
    const time = new Date(Date.now() + 48 * HOUR_MS)
    mock.rule = (call, forward) => {
      const signed = call.headers['x-amz-date']!.replace(/(....)(..)(.{5})(..)/, '$1-$2-$3:$4:')
      return Math.abs(Date.parse(signed) - time.getTime()) < HOUR_MS / 4
        ? forward(call)
        : rejection(403, 'RequestTimeTooSkewed', { date: time.toUTCString() })
    }
    const store = open()
    await store.versionOf('a')
    expect(takeCalls()).toEqual(['HEAD a', 'HEAD a', 'GET a'])
  })

  test('follows a redirect within the service, but not for ever', async () => {
    const redirect = ({ url }: Call): Reply =>
      rejection(307, 'TemporaryRedirect', { location: url.href.replace('//', '//node.') })
    mock.rule = (call, forward) => (call.url.host === 's3.test' ? redirect(call) : forward(call))
    const store = open()
    await store.put('k', ONE)
    expect((await store.get('k'))?.bytes).toEqual(ONE)
    mock.rule = redirect
    await expect(store.get('k')).rejects.toThrow('HTTP 307')
  })

  test('sends nothing to another service', async () => {
    mock.rule = () => rejection(307, 'TemporaryRedirect', { location: 'http://other.test/k' })
    await expect(open().get('k')).rejects.toThrow('leads to http://other.test')
    expect(mock.calls).toHaveLength(1)
  })
}

function testCredentials(): void {
  const onlyFor =
    (key: string, denial = rejection(400, 'ExpiredToken')): Rule =>
    (call, forward) =>
      keyOf(call) === key ? forward(call) : denial

  test('takes changed keys, and keeps the former ones instead of invalid ones', async () => {
    mock.rule = onlyFor('new')
    const store = open({ tierAccessKey: 'old' }, PATIENT)
    await expect(store.get('k')).rejects.toThrow('ExpiredToken')
    store.renew({ ...access, tierAccessKey: 'new' })
    expect(() => store.renew({ ...access, tierAccessKey: 'a\nb' })).toThrow('printable')
    await store.get('k')
    expect(mock.calls.map(keyOf)).toEqual(['old', 'new'])
  })

  test.each([
    [400, 'ExpiredToken'],
    [401, 'Unauthorized'],
    [403, 'SecurityTokenExpired'],
  ])("reads AWS's file again after %i %s", async (status, code) => {
    const path = confineAws()
    const write = (key: string): void => {
      const keys = `aws_access_key_id=${key}\naws_secret_access_key=${server.secretKey}`
      writeFileSync(path, `[default]\n${keys}\n`)
    }
    const store = open({ tierCredentials: 'aws' })
    await expect(store.get('k')).rejects.toMatchObject(UNAVAILABLE)
    for (const key of ['old', 'new']) {
      write(key)
      mock.rule = onlyFor(key, rejection(status, code))
      await store.get('k')
    }
    expect(mock.calls.map(keyOf)).toEqual(['old', 'old', 'new'])
  })

  test("renews a role's credentials before they expire", async () => {
    let count = 0
    await serveRole((response) => {
      count += 1
      const Expiration = new Date(Date.now() + (count === 1 ? 30_000 : HOUR_MS))
      const keys = { AccessKeyId: `key-${count}`, SecretAccessKey: server.secretKey }
      response.end(JSON.stringify({ ...keys, Token: `token-${count}`, Expiration }))
    })
    const store = open({ tierCredentials: 'aws' })
    await until(async () => {
      await store.get('k')
      return keyOf(mock.calls.at(-1)!) === 'key-2'
    })
    expect(mock.calls.at(-1)!.headers['x-amz-security-token']).toBe('token-2')
  })

  test('does not wait for a silent provider', async () => {
    await serveRole(() => undefined)
    const hasty = open({ tierCredentials: 'aws' }, { silenceMs: 1 })
    await expect(hasty.get('k')).rejects.toThrow('no credentials: no response for 1 ms')
    const store = open({ tierCredentials: 'aws' })
    const call = store.get('k')
    store.close()
    await expect(call).rejects.toThrow('the tier is closed')
  })
}

/**
 * Leaves AWS's package no source but a file, whose path it returns. The package may still be at
 * work after a test, so the metadata service stays disabled.
 */
function confineAws(): string {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  const path = join(folder.path, 'credentials')
  const files = { AWS_SHARED_CREDENTIALS_FILE: path, AWS_CONFIG_FILE: join(folder.path, 'config') }
  Object.assign(process.env, files, { AWS_EC2_METADATA_DISABLED: 'true' })
  return path
}

async function serveRole(respond: (response: ServerResponse) => void): Promise<void> {
  confineAws()
  const agent = createServer((_, response) => respond(response))
  await once(agent.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => agent.close().closeAllConnections())
  const { port } = agent.address() as AddressInfo
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `http://127.0.0.1:${port}/role`)
}
