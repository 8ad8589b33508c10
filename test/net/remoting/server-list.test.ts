/** The servers behind DNS names and address servers. Nothing here connects to them. */
import { afterEach, expect, test, vi } from 'vitest'
import { parseAddress } from '../../../net/remoting/address.ts'
import { isAddressServer } from '../../../net/remoting/address-server.ts'
import { ServerList } from '../../../net/remoting/server-list.ts'
import { fakeDns } from '../../helpers/fake-dns.ts'
import { mockAddressServer } from '../../helpers/mock-address-server.ts'

afterEach(() => {
  vi.restoreAllMocks()
})

/** Stops the clock, and returns the function that advances it. */
function manualClock(): (ms: number) => void {
  let nowMs = performance.now()
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  return (ms) => {
    nowMs += ms
  }
}

test.each([
  [
    ['192.0.2.2', '192.0.2.1', '192.0.2.2'],
    ['ns/192.0.2.1:9876', 'ns/192.0.2.2:9876'],
  ],
  [
    ['2001:db8::1', '2001:db8::2'],
    ['ns/[2001:db8::1]:9876', 'ns/[2001:db8::2]:9876'],
  ],
  [['192.0.2.1', '2001:db8::1'], ['ns:9876']],
  [[], ['ns:9876']],
])('a name with %j stands for %j', async (ns, expected) => {
  fakeDns({ ns })
  const list = new ServerList(() => ['ns:9876', '192.0.2.9:1'])
  expect(await list.resolve()).toEqual([...expected, '192.0.2.9:1'])
})

test('an expanded address keeps its name', () => {
  const expected = { hostName: 'ns.example', host: '2001:db8::1', port: 9876 }
  expect(parseAddress('ns.example/[2001:db8::1]:9876')).toEqual(expected)
})

test('resolves a name again after failures and 10 s, and survives a DNS outage', async () => {
  const records = { ns: ['192.0.2.1', '192.0.2.2'] }
  fakeDns(records)
  const advance = manualClock()
  const list = new ServerList(() => ['ns:1'])
  const first = await list.resolve()
  records.ns = ['192.0.2.3']
  expect(await list.refresh()).toEqual(first)
  advance(1_001)
  expect(await list.resolve()).toEqual(first)
  expect(await list.refresh()).toEqual(['ns/192.0.2.3:1'])
  records.ns = []
  advance(1_001)
  expect(await list.refresh()).toEqual(['ns/192.0.2.3:1'])
  records.ns = ['192.0.2.4']
  advance(10_001)
  await list.resolve()
  await expect.poll(() => list.addresses).toEqual(['ns/192.0.2.4:1'])
})

test('callers share a request to an address server, whose names are resolved', async () => {
  fakeDns({ ns: ['192.0.2.1', '192.0.2.2'] })
  const mock = await mockAddressServer('\n192.0.2.9:9876; ns:9876;\r\nanother line')
  const list = new ServerList(() => [mock.url])
  const expected = ['192.0.2.9:9876', 'ns/192.0.2.1:9876', 'ns/192.0.2.2:9876']
  expect(await Promise.all([list.resolve(), list.resolve()])).toEqual([expected, expected])
  expect(mock.requestCount).toBe(1)
})

test.each([
  [503, '192.0.2.2:1', 'HTTP status 503'],
  [200, '', 'not a list of host:port'],
  [200, '<html>sign in</html>', 'not a list of host:port'],
  [200, '192.0.2.2:1;192.0.2.3', 'not a list of host:port'],
  [200, '192.0.2.2:1;'.repeat(6000), 'larger than 64 KiB'],
])('a bad response %#: the list stays, with one warning', async (status, body, reason) => {
  const mock = await mockAddressServer('192.0.2.1:1')
  const advance = manualClock()
  const warnings: string[] = []
  const list = new ServerList(
    () => [mock.url],
    (message) => warnings.push(message),
  )
  await list.resolve()
  Object.assign(mock, { status, body })
  while (mock.requestCount < 4) {
    advance(1_001)
    expect(await list.refresh()).toEqual(['192.0.2.1:1'])
  }
  expect(warnings).toEqual([expect.stringContaining(reason)])
  const fresh = new ServerList(() => [mock.url])
  expect(await fresh.resolve()).toEqual([])
  expect(fresh.failures).toEqual(warnings)
})

test.each([
  ['http://host:8080/rocketmq/nsaddr', true],
  ['https://host/rocketmq/nsaddr-unit?nofix=1', true],
  ['http://host:9876', false],
  ['http://proxy/host:9876', false],
  ['http://user:secret@host/rocketmq/nsaddr', false],
  ['host:9876', false],
])('%s is an address server: %s', (text, expected) => {
  expect(isAddressServer(text)).toBe(expected)
})
