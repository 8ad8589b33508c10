import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import process from 'node:process'
import { pipeline } from 'node:stream'
import { promisify } from 'node:util'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
} from 'vitest'
import { MIB } from '../../../../engine/base/units.ts'
import { FaultyProxy, type ProxyMode } from '../../../../scripts/s3/faulty-proxy.ts'
import { S3_MISSING, type S3Server, startS3Server } from '../../../../scripts/s3/s3-server.ts'
import type { ObjectStore, TierAccess } from '../../../../workers/tier/object-store.ts'
import { openObjects } from '../../../../workers/tier/objects/open-objects.ts'
import { Issuer } from '../../../helpers/certificates.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { until } from '../../../helpers/until.ts'
import {
  contentOf,
  LARGE_BYTES,
  listed,
  ODD_NAME,
  ONE,
  testContract,
  UNAVAILABLE,
} from './contract.ts'
import { storeProgram } from './store-process.ts'

let server: S3Server
let proxy: FaultyProxy

function open(changes: Partial<TierAccess> = {}, silenceMs = 60_000): ObjectStore {
  const access = server.access(`${randomUUID()}/${ODD_NAME}`, proxy.endpoint)
  const store = openObjects({ ...access, ...changes }, { silenceMs })
  onTestFinished(() => store.close())
  return store
}

function openDirectly(): ObjectStore {
  return open({ tierEndpoint: server.endpoint })
}

/** @returns the faults that have not happened yet */
function inject(pattern: RegExp, ...faults: ProxyMode[]): readonly ProxyMode[] {
  proxy.mode = (line): ProxyMode => (pattern.test(line) ? (faults.shift() ?? 'pass') : 'pass')
  return faults
}

/** A proxy that connects to one port on loopback, whatever it is asked for. */
async function startTunnel(port: number): Promise<{ host: string; targets: Set<string> }> {
  const targets = new Set<string>()
  const tunnel = createServer().on('connect', ({ url = '', headers }, client) => {
    client.on('error', () => client.destroy())
    if (headers['proxy-authorization'] !== `Basic ${btoa('me:p@ss')}`) {
      client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n')
      return
    }
    targets.add(url)
    client.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(client, connect(port, '127.0.0.1'), client, () => client.destroy())
  })
  await once(tunnel.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void tunnel.close())
  return { host: `127.0.0.1:${(tunnel.address() as AddressInfo).port}`, targets }
}

describe.skipIf(S3_MISSING !== '')(`S3${S3_MISSING}`, () => {
  beforeAll(async () => {
    server = await startS3Server()
  })
  afterAll(() => server.stop())
  beforeEach(async () => {
    proxy = await FaultyProxy.start(server.endpoint)
  })
  afterEach(() => proxy[Symbol.asyncDispose]())

  testContract(openDirectly)

  test('lists more than one page', async () => {
    const store = openDirectly()
    const keys = Array.from({ length: 1001 }, (_, index) => `log/${1000 + index}`)
    for (let at = 0; at < keys.length; at += 20) {
      await Promise.all(keys.slice(at, at + 20).map((key) => store.put(key, ONE)))
    }
    expect(await listed(store, 'log/')).toEqual(keys.map((key) => `${key} 3`))
  })

  test.each([
    ['403 SignatureDoesNotMatch', { tier: 's3://agena/p', tierSecretKey: 'wrong' }],
    ['403 InvalidAccessKeyId', { tier: 's3://agena/p', tierAccessKey: 'wrong' }],
    ['404 NoSuchBucket', { tier: 's3://missing/p' }],
  ])('reports %s, and nothing else of the response', async (reason, changes) => {
    const store = open(changes)
    const failure = (method: string, key = 'k'): object => ({
      ...UNAVAILABLE,
      message: `${method} ${changes.tier}/${key} failed: HTTP ${reason}`,
    })
    await expect(store.get('k')).rejects.toMatchObject(failure('GET'))
    await expect(store.versionOf('k')).rejects.toMatchObject(failure('GET'))
    await expect(store.delete('k')).rejects.toMatchObject(failure('DELETE'))
    await expect(store.create('k', ONE)).rejects.toMatchObject(failure('PUT', 'probe'))
    const read = store.read('k', 0, [Buffer.alloc(1)])
    await expect(read).rejects.toMatchObject(failure('GET'))
  })

  test('has the server reject bytes that changed after their checksum', async () => {
    const bytes = Buffer.from(ONE)
    proxy.mode = (line): ProxyMode => {
      if (!line.endsWith('/k') || !bytes.equals(ONE)) return 'pass'
      bytes.fill(0)
      return '503'
    }
    await expect(open().put('k', bytes)).rejects.toThrow('HTTP 400')
  })

  test('keeps a connection, and replaces a stale one', async () => {
    const store = open()
    await store.put('k', ONE)
    const { connections, requests } = proxy.counts
    await store.put('k', ONE)
    await store.get('k')
    expect(proxy.counts).toMatchObject({ connections, requests: requests + 2 })
    inject(/GET/, 'refuse')
    expect((await store.get('k'))?.bytes).toEqual(ONE)
  })

  test('retries parts and reads', async () => {
    const store = open()
    const bytes = new SeededRandom(1).bytes(LARGE_BYTES)
    const putFaults = inject(/partNumber=1/, 'refuse', '503', 'lose-response')
    await store.put('k', contentOf(bytes))
    const readFaults = inject(/GET/, 'cut-body', '503')
    const targets = [Buffer.alloc(9), Buffer.alloc(LARGE_BYTES - 9)]
    await store.read('k', 0, targets)
    expect(Buffer.concat(targets).equals(bytes)).toBe(true)
    expect([...putFaults, ...readFaults]).toEqual([])
  })

  test.each([
    ['503', 'HTTP 503 SlowDown', true],
    ['cut-body', 'aborted', true],
    ['ignore-range', 'expected bytes 1-2, got no range', false],
  ] as const)('gives up a read in mode %s', async (mode, reason, isRepeated) => {
    const store = open()
    await store.put('k', ONE)
    proxy.mode = mode
    proxy.counts.requests = 0
    await expect(store.read('k', 1, [Buffer.alloc(2)])).rejects.toThrow(reason)
    expect(proxy.counts.requests > 1).toBe(isRepeated)
  })

  test.each([
    [/partNumber=2/, '503', 'HTTP 503 SlowDown'],
    [/POST.*uploadId/, 'error-body', 'HTTP 200 SlowDown'],
  ] as const)('aborts an upload when %s fails', async (pattern, mode, reason) => {
    const store = open({ tierTimeoutMs: 0 })
    proxy.mode = (line): ProxyMode => (pattern.test(line) ? mode : 'pass')
    await expect(store.put('log/0', Buffer.alloc(LARGE_BYTES))).rejects.toThrow(reason)
    expect(await listed(store, 'log/')).toEqual([])
    await store.discardUnfinished('log/', (key) => expect.unreachable(key))
  })

  test('takes no other document for an empty listing', async () => {
    proxy.mode = 'error-body'
    await expect(listed(open(), 'log/')).rejects.toMatchObject(UNAVAILABLE)
  })

  test('takes the lost response of a create for no conflict', async () => {
    const store = open()
    const faults = inject(/PUT.*\/k$/, 'lose-response')
    expect(await store.create('k', ONE)).toBe(true)
    expect(faults).toEqual([])
  })

  test('times out on silence, but not on a slow transfer', async () => {
    const tier = `s3://${server.bucket}/slow`
    await open({ tier }).put('k', Buffer.alloc(2 * MIB))
    proxy.bytesPerSecond = MIB
    expect((await open({ tier }, 1500).get('k'))?.bytes.length).toBe(2 * MIB)
    proxy.mode = 'hang'
    await expect(open({ tier }, 50).get('k')).rejects.toThrow('no response for 50 ms')
  })

  test('close rejects hanging requests', async () => {
    const store = open()
    proxy.mode = 'hang'
    const calls = Promise.allSettled([store.get('k'), store.create('k', ONE)])
    await until(() => proxy.counts.requests === 2)
    store.close()
    expect(await calls).toMatchObject([{ reason: UNAVAILABLE }, { reason: UNAVAILABLE }])
  })

  test('continues after a restart of the server', async () => {
    const store = openDirectly()
    await store.put('k', ONE)
    await server.kill()
    await expect(store.get('k')).rejects.toThrow('ECONNREFUSED')
    await server.restart()
    expect((await store.get('k'))?.bytes).toEqual(ONE)
  })

  test('uses TLS, also through a proxy, and only with a trusted certificate', async () => {
    await using issuer = await Issuer.make()
    const files = await issuer.issue('s3', { alternative: 'IP:127.0.0.1,DNS:s3.test' })
    await using secure = await startS3Server({ tls: { ...files, caPath: issuer.caPath } })
    await expect(open(secure.access('p')).get('k')).rejects.toThrow('certificate')
    const code = `const [sent, got] = ['abc', ''].map((one) => Buffer.alloc(${LARGE_BYTES}, one))
      await store.put('k', sent)
      await store.read('k', 0, [got])
      console.log(got.equals(sent) && (await store.get('k')).bytes.length)`
    const tunnel = await startTunnel(Number(new URL(secure.endpoint).port))
    const run = async (endpoint: string, user = 'me:p%40ss'): Promise<number> => {
      // Uploads have longer than reads, in which a busy machine may not open a second tunnel.
      const words = storeProgram(secure.access('p', endpoint), code, { retryMs: 10_000 })
      const env = { NODE_EXTRA_CA_CERTS: issuer.caPath, HTTPS_PROXY: `${user}@${tunnel.host}` }
      return Number((await promisify(execFile)(process.execPath, words, { env })).stdout)
    }
    expect(await run(secure.endpoint)).toBe(LARGE_BYTES)
    expect(tunnel.targets).toEqual(new Set())
    expect(await run('https://s3.test')).toBe(LARGE_BYTES)
    expect(tunnel.targets).toEqual(new Set(['s3.test:443']))
    await expect(run('https://other.test')).rejects.toThrow("does not match certificate's")
    await expect(run('https://s3.test', 'me:wrong')).rejects.toThrow(
      'proxy has responded with HTTP 407',
    )
    const untrusted = open(secure.access('p')).read('k', 0, [Buffer.alloc(MIB)])
    await expect(untrusted).rejects.toThrow('certificate')
  })
})
