/**
 * Goal: waiting messages are found and cancelled from a terminal, and every answer is honest.
 * Method: the commands against a standalone in this process.
 */

import { afterAll, beforeAll, expect, test } from 'vitest'
import { Producer } from '../../../net/client/index.ts'
import { ClusterInfo } from '../../../net/protocol/cluster-info.ts'
import { encodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { createResponse } from '../../../net/remoting/remoting-command.ts'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { FakeCluster, routeOf } from '../../helpers/fake-cluster.ts'
import { RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'

/** 1 h and 2 h. */
const DELAY_LEVELS = [17, 18]

let running: RunningStandalone
let names: string[]
let ids: string[]

beforeAll(async () => {
  running = await RunningStandalone.start()
  const nameServer = running.server.nameServerAddress
  names = ['-n', nameServer]
  await using producer = await Producer.start({ nameServers: [nameServer], group: 'writers' })
  ids = []
  for (const topic of ['Orders', 'Bills']) {
    for (const delayLevel of DELAY_LEVELS) {
      const sent = await producer.send({ topic, body: 'x', keys: ['k', topic], delayLevel })
      ids.push(sent.messageId)
    }
  }
})
afterAll(() => running[Symbol.asyncDispose]())

function timer(...words: string[]) {
  return callAgena(['timer', ...words, ...names])
}

function linesOf(text: string): string[][] {
  const lines = text.split('\n').filter((line) => line !== '')
  return lines.map((line) => line.split(' '))
}

test('list says when, which, for which topic, at which level, and its keys', async () => {
  const listed = await timer('list')
  expect(listed).toMatchObject({ exitCode: 0, stderr: '' })
  const rows = linesOf(listed.stdout)
  expect(rows.map(([, ...rest]) => rest)).toEqual([
    [ids[0], 'Orders', '17', 'k,Orders'],
    [ids[2], 'Bills', '17', 'k,Bills'],
    [ids[1], 'Orders', '18', 'k,Orders'],
    [ids[3], 'Bills', '18', 'k,Bills'],
  ])
  for (const [time = ''] of rows) expect(Date.parse(time)).toBeGreaterThan(Date.now())
  const json = await timer('list', '--json', '--topic', 'Bills', '--until', '90m')
  expect(JSON.parse(json.stdout)).toMatchObject({ messageId: ids[2], keys: ['k', 'Bills'] })
})

test('a list that ends early says how to go on', async () => {
  const first = await timer('list', '--count', '3')
  expect(linesOf(first.stdout)).toHaveLength(3)
  const [, place = ''] = /^more follow: add --after (\S+)$/m.exec(first.stderr) ?? []
  const rest = await timer('list', '--after', place)
  expect(linesOf(rest.stdout).map(([, id]) => id)).toEqual([ids[3]])
  expect(rest.stderr).toBe('')
})

test('nothing found, and wrong arguments', async () => {
  const none = { exitCode: 0, stdout: '', stderr: 'no scheduled message found\n' }
  expect(await timer('list', '--topic', 'Nothing')).toEqual(none)
  expect(await timer('list', '--from', 'soon')).toMatchObject({ exitCode: 2 })
  const place = await timer('list', '--after', 'nowhere')
  expect(place).toMatchObject({ exitCode: 1, stdout: '' })
  expect(place.stderr).toContain('no list ended at nowhere')
})

test('cancel counts first, and takes ids or --all', async () => {
  const counted = await timer('cancel', '--topic', 'Orders')
  expect(counted).toMatchObject({ exitCode: 2, stdout: '' })
  expect(counted.stderr).toBe('2 such messages wait: cancel them with --all, or name ids\n')
  expect(await timer('cancel', '--until', '10m')).toMatchObject({ exitCode: 0, stdout: '' })
  expect(await timer('cancel', ids[0] ?? '', '--all')).toMatchObject({ exitCode: 2, stdout: '' })
  const one = await timer('cancel', ids[0] ?? '', 'nobody')
  expect(linesOf(one.stdout).map(([, id]) => id)).toEqual([ids[0]])
  expect(one.exitCode).toBe(1)
  expect(one.stderr).toContain('no message waits with the id nobody')
  const again = await timer('cancel', ids[0] ?? '')
  expect(again).toEqual({ exitCode: 0, stdout: '', stderr: `${ids[0]} was cancelled before\n` })
  const all = await timer('cancel', '--key', 'k', '--all')
  expect(all).toMatchObject({ exitCode: 0, stderr: 'cancelled 3 messages\n' })
  expect(new Set(linesOf(all.stdout).map(([, id]) => id))).toEqual(new Set(ids.slice(1)))
  expect((await timer('list')).stderr).toBe('no scheduled message found\n')
})

test('a broker of RocketMQ does not support it, and the command says so', async () => {
  await using cluster = await FakeCluster.start('java')
  const [java] = cluster.brokers
  const { brokerDatas } = routeOf([{ broker: java!, count: 1 }])
  cluster.nameServer.on(RequestCode.GET_BROKER_CLUSTER_INFO, (request) => {
    const brokerAddrTable = new Map([['java', brokerDatas[0]!]])
    const clusterAddrTable = new Map([['DefaultCluster', ['java']]])
    const body = encodeBody(ClusterInfo, { brokerAddrTable, clusterAddrTable })
    return createResponse(request, 0, { body })
  })
  const words = ['timer', 'list', '-n', cluster.nameServer.address]
  const listed = await callAgena(words)
  expect(listed).toMatchObject({ exitCode: 1, stdout: '' })
  expect(listed.stderr).toContain(
    'does not support LIST_WAITING_MESSAGES (30001), which only Agena has',
  )
})

test('a missing master fails only the commands that concern its cluster', async () => {
  await using own = await RunningStandalone.start({ clusterName: 'shop' })
  const address = own.server.nameServerAddress
  const exitOf = async (words: string) =>
    (await callAgena([...words.split(' '), '-n', address])).exitCode
  const leave = async (clusterName: string) => {
    await using _ = await RunningStandalone.start({
      clusterName,
      brokerName: `of-${clusterName}`,
      namesrvAddresses: [address],
    })
  }
  await own.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), Buffer.from('x'))
  await expect.poll(() => exitOf('admin topicRoute -t Orders')).toBe(0)
  const commands = ['timer list', 'timer cancel', 'transaction list']
  const scoped = commands.flatMap((words) => [`${words} --topic Orders`, `${words} --cluster shop`])
  await leave('logs')
  for (const words of scoped) expect(await exitOf(words), words).toBe(0)
  for (const words of ['timer list', 'timer list --cluster none'])
    expect(await exitOf(words), words).toBe(1)
  await leave('shop')
  for (const words of scoped) expect(await exitOf(words), words).toBe(1)
})

test('a list goes on after a master that is registered but down, and names it', async () => {
  await using own = await RunningStandalone.start({ brokerName: 'up' })
  const delayed = sendFields('Orders', { i: 'DELAY\u000118\u0002' })
  await own.ask(RequestCode.SEND_MESSAGE_V2, delayed, Buffer.from('x'))
  await using cluster = await FakeCluster.start('unused')
  const { brokerDatas } = routeOf([{ broker: cluster.brokers[0]!, count: 1 }])
  const addresses = { down: `127.0.0.1:${await freePort()}`, up: own.server.brokerAddress }
  const brokerAddrTable = new Map(
    Object.entries(addresses).map(([brokerName, address]) => [
      brokerName,
      { ...brokerDatas[0]!, brokerName, brokerAddrs: new Map([[0, address]]) },
    ]),
  )
  const clusterAddrTable = new Map([['DefaultCluster', Object.keys(addresses)]])
  const body = encodeBody(ClusterInfo, { brokerAddrTable, clusterAddrTable })
  cluster.nameServer.on(RequestCode.GET_BROKER_CLUSTER_INFO, (request) =>
    createResponse(request, 0, { body }),
  )
  const list = (...words: string[]) =>
    callAgena(['timer', 'list', '-n', cluster.nameServer.address, ...words])
  await expect
    .poll(() => list())
    .toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining('Orders'),
      stderr: expect.stringMatching(
        /cannot list the messages of down: .*CLIENT_BROKER_UNREACHABLE/,
      ),
    })
  expect((await list('--key', 'none')).stderr).toContain('found on the other brokers\n')
})
