/**
 * Goal: messages typed in one terminal are read in another.
 * Method: the commands against a standalone in this process.
 */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { counted } from '../../../engine/base/printable.ts'
import { decodeRecallHandle } from '../../../net/protocol/recall-message.ts'
import { type Standalone, startStandalone } from '../../../net/standalone/index.ts'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { whenBuilt } from '../../helpers/until.ts'

let directory: string
let server: Standalone
let names: string[]
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'agena-commands-'))
  server = await startStandalone({
    dataDirectory: join(directory, 'data'),
    namesrvPort: 0,
    brokerPort: 0,
    overrides: ['mappedFileSizeCommitLog=1048576', 'maxIndexNum=1000'],
  })
  names = ['-n', server.nameServerAddress]
})
afterAll(async () => {
  await server.close()
  rmSync(directory, { recursive: true, force: true })
})

function linesOf(text: string): string[] {
  return text.split('\n').filter((line) => line !== '')
}

/** Runs a command whose reader has ended, as `head` does. @returns its exit code */
async function runUnread(words: readonly string[]): Promise<number> {
  const main = fileURLToPath(new URL('../../../net/cli/main.js', import.meta.url))
  const child = spawn(process.execPath, [main, ...words, ...names], { timeout: 20_000 })
  child.stdout.destroy()
  child.stderr.destroy()
  return (await once(child, 'exit'))[0]
}

test('with a closed output, produce sends everything, and consume commits nothing', async () => {
  expect(await runUnread(['produce', '-t', 'Unread', '--count', '500', '--json'])).toBe(0)
  const { store } = server.broker
  const ends = [0, 1, 2, 3].map((queueId) => store.maxQueueOffset('Unread', queueId))
  expect(ends.reduce((sum, end) => sum + end)).toBe(500)
  const words = ['consume', '-t', 'Unread', '-g', 'unread', '--from', 'first']
  expect(await runUnread(words)).toBe(0)
  const { stdout } = await callAgena([...words, ...names, '--count', '500'])
  expect(new Set(linesOf(stdout)).size).toBe(500)
})

test('with a closed output, a command that prints without end stops', async () => {
  expect(await runUnread(['admin', 'clusterList', '-i', '1'])).toBe(0)
})

test('lines of standard input become messages, empty ones do not', async () => {
  const input = 'one\n\ntwö 🎈\r\nthree'
  const sent = await runAgena(['produce', ...names, '-t', 'Lines'], { input })
  expect(sent).toEqual({ exitCode: 0, stdout: '', stderr: 'sent 3 messages to Lines\n' })
  const words = ['consume', ...names, '-t', 'Lines', '--from', 'first', '--count', '3']
  const read = await runAgena(words)
  expect(read.exitCode).toBe(0)
  expect(linesOf(read.stdout).sort()).toEqual(['one', 'three', 'twö 🎈'])
})

test('a sharding key keeps the order; JSON tells everything', async () => {
  const produce = ['produce', ...names, '-t', 'Order', '--sharding-key', 'k', '--count', '20']
  const sent = await callAgena([...produce, '--json', '--tags', 'red', '--keys', 'a,b'])
  const receipts = linesOf(sent.stdout).map((line) => JSON.parse(line))
  expect(receipts.map(({ queueOffset }) => queueOffset)).toEqual([...Array(20).keys()])
  expect(new Set(receipts.map(({ queueId }) => queueId)).size).toBe(1)
  expect(receipts[0]).toMatchObject({
    status: 'SEND_OK',
    brokerName: server.broker.config.brokerName,
  })
  const consume = ['consume', ...names, '-t', 'Order', '--from', 'first', '--count', '20', '--json']
  const read = linesOf((await callAgena(consume)).stdout).map((line) => JSON.parse(line))
  expect(read.map(({ body }) => body)).toEqual([...Array(20).keys()].map((n) => `message ${n + 1}`))
  expect(read[0]).toMatchObject({
    topic: 'Order',
    queueOffset: 0,
    messageId: receipts[0].messageId,
    tags: 'red',
    keys: ['a', 'b'],
    bornTime: expect.stringMatching(/^\d{4}-\d\d-\d\dT.*Z$/),
  })
})

test('without a group one only looks: a second look sees the same', async () => {
  await callAgena(['produce', ...names, '-t', 'Look', '--count', '5'])
  const words = ['consume', ...names, '-t', 'Look', '--from', 'first', '--count', '5']
  for (let look = 0; look < 2; look++) {
    expect(linesOf((await callAgena(words)).stdout)).toHaveLength(5)
  }
})

test('a group goes on where it was', async () => {
  await callAgena(['produce', ...names, '-t', 'Group', '--count', '5'])
  const words = ['consume', ...names, '-t', 'Group', '-g', 'readers', '--from', 'first', '--count']
  const first = linesOf((await callAgena([...words, '3'])).stdout)
  const second = linesOf((await callAgena([...words, '2'])).stdout)
  const all = [...first, ...second].sort()
  expect(all).toEqual([1, 2, 3, 4, 5].map((number) => `message ${number}`))
})

test.each([[[]], [['-g', 'taggers']]])('tags are told apart %j', async (group) => {
  const topic = `Tags${group.length}`
  await callAgena(['produce', ...names, '-t', topic, '--tags', 'a'], { input: 'with a\n' })
  await callAgena(['produce', ...names, '-t', topic, '--tags', 'b'], { input: 'with b\n' })
  const words = ['consume', ...names, '-t', topic, ...group, '--from', 'first', '--count', '1']
  const { stdout } = await callAgena([...words, '--tags', 'b || c'])
  expect(stdout).toBe('with b\n')
})

test('by default only new messages are shown, and a signal ends it cleanly', async () => {
  await callAgena(['produce', ...names, '-t', 'Live', '--count', '3'])
  await using consumer = new AgenaProcess(['consume', ...names, '-t', 'Live'])
  await whenBuilt(server.broker.store)
  // The consumer says nothing when it has begun: send until it has seen one.
  for (let number = 0; consumer.stdout === '' && number < 100; number++) {
    await callAgena(['produce', ...names, '-t', 'Live'], { input: `live ${number}\n` })
  }
  await consumer.printed(/^live \d+$/m)
  const { exitCode, stdout } = await consumer.stop('SIGINT')
  expect(exitCode).toBe(0)
  expect(stdout).not.toContain('message')
})

test("a line's bytes are sent unchanged", async () => {
  const texts = [Buffer.from([0xb6, 0xa9, 0xb5, 0xa5]), Buffer.from('10 %\r20 %\u2028'), 'caf\xe9']
  const lines = texts.map((text) => Buffer.from(text as string, 'latin1'))
  const input = Buffer.concat(lines.flatMap((line) => [line, Buffer.from('\r\n')]))
  const words = ['produce', ...names, '-t', 'Bytes', '--sharding-key', 'k']
  expect((await callAgena(words, { input })).stderr).toBe('sent 3 messages to Bytes\n')
  const consume = ['consume', ...names, '-t', 'Bytes', '--from', 'first', '--count', '3', '--json']
  const read = linesOf((await callAgena(consume)).stdout).map((line) => JSON.parse(line))
  const bodies = read.map(({ body = '', bodyBase64 }) =>
    Buffer.from(bodyBase64 ?? body, bodyBase64 && 'base64'),
  )
  expect(bodies).toEqual(lines)
})

test.each([
  ['--delay-level', '1', { DELAY: '1' }],
  ['--delay', '1.1s', { TIMER_DELAY_MS: '+1100' }],
])('a message has the properties and the %s that it was given', async (name, value, delay) => {
  const topic = `Given${name}`
  const given = ['--property', 'from=Ada=Bo', '--property', 'to=Bo', name, value]
  const env = { NAMESRV_ADDR: server.nameServerAddress }
  const sent = await callAgena(['produce', '-t', topic, '--count', '1', ...given], { env })
  expect(sent.exitCode).toBe(0)
  const words = ['consume', '-t', topic, '--wait', '--from', '-1h', '--count', '1', '--json']
  const [line = ''] = linesOf((await callAgena(words, { env })).stdout)
  const { properties, storeTimestamp, bornTimestamp } = JSON.parse(line)
  expect(properties).toMatchObject({ from: 'Ada=Bo', ...delay })
  expect(storeTimestamp - bornTimestamp).toBeGreaterThanOrEqual(1000)
})

test('a message for a time waits for it, and can be recalled', async () => {
  const atMs = Date.now() + 3_600_000
  const words = ['produce', ...names, '-t', 'Timed', '--count', '1', '--json', '--at', `${atMs}`]
  const { stdout } = await callAgena(words)
  const { recallHandle } = JSON.parse(stdout)
  const slotMs = Math.floor((atMs - 1) / 1000) * 1000
  expect(decodeRecallHandle(recallHandle)).toMatchObject({
    topic: 'Timed',
    timestampMs: slotMs + 1,
  })
})

test.each([
  [['--at', '2020-01-31'], 'It must be in the future, not 2020-01-'],
  [['--at', '1h'], 'It must be a time such as'],
  [['--at', '23:59', '--delay', '1s'], 'cannot be used with'],
])('%j is refused', async (words, why) => {
  const { exitCode, stderr } = await callAgena(['produce', ...names, '-t', 'Given', ...words])
  expect(exitCode).not.toBe(0)
  expect(stderr).toContain(why)
})

test('whole files are messages; one that fails is named, with the number sent', async () => {
  const paths = ['a', 'empty', 'b'].map((name) => join(directory, name))
  const contents = [Buffer.from('\ufeffone\ntwo\n'), Buffer.alloc(0), Buffer.from([0, 255])]
  for (const [at, path] of paths.entries()) writeFileSync(path, contents[at]!)
  const [whole, empty, bytes] = paths as [string, string, string]
  const produce = ['produce', ...names, '-t', 'Files', '--sharding-key', 'k', '--file']
  expect((await callAgena([...produce, whole, bytes])).stderr).toBe('sent 2 messages to Files\n')
  const consume = ['consume', ...names, '-t', 'Files', '--from', 'first', '--count', '2']
  const { stdout } = await callAgena(consume)
  expect(stdout).toContain('\ufeffone\ntwo\n\n')
  const refused = await callAgena([...produce, whole, empty, bytes])
  expect(refused.exitCode).toBe(1)
  expect(refused.stderr).toMatch(/^sent 1 message to Files, all up to file .*\/a\n/)
  expect(refused.stderr).toMatch(/\nagena: file .*empty: .*\(CLIENT_MESSAGE_ILLEGAL\)\n$/)
})

test('an interrupted run reports how much was sent', async () => {
  const words = ['produce', ...names, '-t', 'Interrupted', '--count', '100000000', '--json']
  await using producer = new AgenaProcess(words)
  await producer.printed(/SEND_OK/)
  const { exitCode, stderr, stdout } = await producer.stop('SIGINT')
  expect(exitCode).toBe(130)
  const count = linesOf(stdout).length
  expect(stderr).toBe(
    `interrupted: sent ${counted(count, 'message')} to Interrupted, all up to message ${count}\n`,
  )
})

test('a waiting consumer says so', async () => {
  await using looker = new AgenaProcess(['consume', ...names, '-t', 'Awaited', '--wait'])
  await using member = new AgenaProcess(['consume', ...names, '-t', 'Awaited', '-g', 'waiters'])
  await looker.printed(/^waiting for the topic Awaited: its first message creates it$/m)
  await member.printed(/^waiting for the topic Awaited: its first message creates it$/m)
  await callAgena(['produce', ...names, '-t', 'Awaited', '--count', '1'])
  await looker.printed(/^waiting for (new|more) messages in Awaited/m)
  await looker.stop('SIGINT')
  const unheard = ['consume', '-n', '127.0.0.1:1', '-t', 'Awaited', '--wait']
  await using lonely = new AgenaProcess(unheard)
  await lonely.printed(/^waiting for a name server: none responds at 127.0.0.1:1$/m)
  expect((await lonely.stop('SIGINT')).exitCode).toBe(0)
})

test('a topic that does not exist is named', async () => {
  const { exitCode, stderr } = await runAgena(['consume', ...names, '-t', 'Nowhere'])
  expect(exitCode).toBe(1)
  expect(stderr).toMatch(/^agena: .*Nowhere.*\(CLIENT_TOPIC_NOT_FOUND\)\n$/)
})

test('the client commands load nothing native', async () => {
  const main = new URL('../../../net/cli/main.js', import.meta.url).href
  const module = join(directory, 'report-native.mjs')
  writeFileSync(
    module,
    `process.on('exit', () => {
       const { sharedObjects } = process.report.getReport()
       const native = sharedObjects.filter((path) => path.endsWith('.node'))
       process.stdout.write('native: ' + native.length)
     })
     await import(${JSON.stringify(main)})`,
  )
  const words = ['produce', ...names, '-t', 'Native', '--count', '1']
  const { stdout, stderr } = await runAgena(words, { module })
  expect(stderr).toContain('sent 1 message')
  expect(stdout).toBe('native: 0')
})

test('without a group, consume also prints the messages of queues that are added', async () => {
  const topic = ['-t', 'Grown', ...names]
  const resize = (count: string) =>
    callAgena(['admin', 'updateTopic', ...topic, '-c', 'DefaultCluster', '-r', count, '-w', count])
  const send = (body: string, id: string) =>
    callAgena([
      'admin',
      'sendMessage',
      ...topic,
      '-p',
      body,
      '-b',
      server.broker.config.brokerName,
      '-i',
      id,
    ])
  await resize('1')
  await using tail = new AgenaProcess(['consume', ...topic, '--count', '2'])
  await tail.printed(/waiting for new messages/)
  await send('old queue', '0')
  await resize('2')
  await send('new queue', '1')
  await tail.printed(/new queue/)
  expect(linesOf((await tail.ended).stdout).toSorted()).toEqual(['new queue', 'old queue'])
})

test.each([
  [['consume', '-t', 'T', '-g', 'G', '--lite-topic', 'a', '--from', 'last'], 'omit --from'],
  [['admin', 'queryMsgById', '-t', 'T', '-i', 'x', '-g', 'G', '-d', 'c', '-s', 'true'], 'either'],
  [['admin', 'consumeMessage', '-t', 'TBW102', '-b', 'nowhere'], 'no such queue'],
  [['admin', 'checkMsgSendRT', '-t', 'SCHEDULE_TOPIC_XXXX', '-a', '2'], 'CLIENT_'],
])('an option without effect fails the command: %j', async (words, why) => {
  const { exitCode, stderr } = await callAgena([...words, ...names])
  expect(stderr).toContain(why)
  expect(exitCode).not.toBe(0)
})

test.runIf(existsSync('/dev/full'))('a full output fails a command in one line', async () => {
  await callAgena(['produce', ...names, '-t', 'Full', '--count', '1'])
  const under = ['sh', '-c', '"$@" > /dev/full', 'sh']
  const end = await runAgena(['consume', ...names, '-t', 'Full', '--from', 'first', '--wait'], {
    under,
  })
  expect(end.exitCode).toBe(1)
  expect(end.stderr).toMatch(/(^|\n)agena: ENOSPC: [^\n]*\n$/)
})
