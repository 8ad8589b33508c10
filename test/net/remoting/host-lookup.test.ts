import { promises as dns } from 'node:dns'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { EtcdClient } from '../../../net/controller/etcd-client.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { RemotingServer } from '../../../net/remoting/remoting-server.ts'
import { hasLoopbackRange } from '../../helpers/host-abilities.ts'
import { TestClock } from '../../helpers/test-clock.ts'

const PATIENT_MS = 10_000

/** A resolver that never responds for names without a record. */
function slowDns(records: Record<string, string | Error>): string[] {
  const asked: string[] = []
  const lookup = (name: string) => {
    asked.push(name)
    const record = records[name]
    if (record === undefined) return new Promise(() => undefined)
    if (record instanceof Error) return Promise.reject(record)
    return Promise.resolve([{ address: record, family: 4 }])
  }
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(lookup as never)
  onTestFinished(() => spy.mockRestore())
  return asked
}

function listen(host: string, port = 0): Promise<RemotingServer> {
  return RemotingServer.listen({ host, port }, { route: () => undefined })
}

async function connectOnce(address: string, timeoutMs = PATIENT_MS): Promise<void> {
  await using client = new RemotingClient()
  await client.connection(address, timeoutMs)
}

test('reconnecting to a lost node does not pile up lookups', async () => {
  const asked = slowDns({})
  for (let attempt = 0; attempt < 5; attempt += 1) {
    await expect(connectOnce('lost-broker.invalid:10911', 10)).rejects.toThrow(/lost-broker/)
  }
  expect(asked).toEqual(['lost-broker.invalid'])
})

test('requests to a lost member of etcd do not pile up lookups', async () => {
  const asked = slowDns({})
  const etcd = new EtcdClient(['http://lost-etcd.invalid:2379'])
  const checks = await Promise.allSettled([etcd.check('a'), etcd.check('b'), etcd.check('c')])
  etcd.close()
  expect(checks.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected'])
  expect(asked).toEqual(['lost-etcd.invalid'])
})

test('a name keeps its address while the resolver is silent', async () => {
  const records: Record<string, string> = { 'kept.invalid': '127.0.0.1' }
  const asked = slowDns(records)
  await using server = await listen('127.0.0.1')
  await connectOnce(`kept.invalid:${server.port}`)
  delete records['kept.invalid']
  await connectOnce(`kept.invalid:${server.port}`)
  expect(asked).toEqual(['kept.invalid', 'kept.invalid'])
})

test.runIf(hasLoopbackRange)('a new address and a removed name apply at once', async () => {
  const records: Record<string, string | Error> = { 'moved.invalid': '127.0.0.2' }
  slowDns(records)
  const first = await listen('127.0.0.2')
  await connectOnce(`moved.invalid:${first.port}`)
  await first.close()
  await using second = await listen('127.0.0.1')
  records['moved.invalid'] = '127.0.0.1'
  await connectOnce(`moved.invalid:${second.port}`)
  records['moved.invalid'] = new Error('getaddrinfo ENOTFOUND moved.invalid')
  const failure = { code: 'REMOTING_CONNECT_FAILED', cause: records['moved.invalid'] }
  await expect(connectOnce(`moved.invalid:${second.port}`)).rejects.toMatchObject(failure)
})

test.runIf(hasLoopbackRange)(
  'a silent connection ends when its name has another address, and not before',
  async () => {
    const lost = createServer((socket) => socket.resume())
    await once(lost.listen(0, '127.0.0.2'), 'listening')
    onTestFinished(() => void lost.close())
    const { port } = lost.address() as AddressInfo
    await using _ = await listen('127.0.0.3', port)
    const records: Record<string, string | Error> = { 'pod.invalid': '127.0.0.2' }
    slowDns(records)
    using clock = new TestClock()
    await using client = new RemotingClient()
    const connection = await client.connection(`pod.invalid:${port}`)
    await clock.skip(20_000)
    records['pod.invalid'] = new Error('ENOTFOUND')
    await clock.skip(20_000)
    expect(connection.callable).toBe(true)
    records['pod.invalid'] = '127.0.0.3'
    await clock.hurry(connection.closed, 10_000)
    expect((await client.connection(`pod.invalid:${port}`)).remoteHost).toBe('127.0.0.3')
  },
)

test.runIf(hasLoopbackRange)(
  'a server that responds keeps its connections when its name has another address',
  async () => {
    let probeCount = 0
    const route = () => void (probeCount += 1)
    await using server = await RemotingServer.listen({ host: '127.0.0.2', port: 0 }, { route })
    const records = { 'rotating.invalid': '127.0.0.2' }
    slowDns(records)
    using clock = new TestClock()
    await using client = new RemotingClient()
    const connection = await client.connection(`rotating.invalid:${server.port}`)
    records['rotating.invalid'] = '127.0.0.3'
    await clock.skip(5_000)
    await expect.poll(() => probeCount > 0 && connection.pendingCount === 0).toBe(true)
    records['rotating.invalid'] = '127.0.0.2'
    await clock.skip(4_000)
    expect(connection.callable).toBe(true)
  },
)
