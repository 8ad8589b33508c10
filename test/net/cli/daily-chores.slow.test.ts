/**
 * Goal: reading a topic to its end, copying it, seeing the lag and replaying take one command each.
 * Method: the commands against two standalones in this process.
 */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { ConsumeEnd } from '../../../net/cli/consume-end.ts'
import { BrokerAdmin } from '../../../net/client/admin/brokers.ts'
import { AdminClient } from '../../../net/client/admin/index.ts'
import {
  ClientError,
  Producer,
  SimpleConsumer,
  TransactionProducer,
} from '../../../net/client/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'

const MIB = 1024 * 1024
const AS_JSON = ['--input-format', 'json']
let source: RunningStandalone
let target: RunningStandalone
let producer: Producer
let nameServers: string[]
beforeAll(async () => {
  const store = { segmentBytes: 16 * MIB }
  source = await RunningStandalone.start({ store, enableLmq: true })
  target = await RunningStandalone.start({ store, enableLmq: true })
  nameServers = [source.server.nameServerAddress]
  producer = await Producer.start({ nameServers, group: 'shops', messageBytesMax: 16 * MIB })
})
afterAll(async () => {
  await producer.close()
  await Promise.all([source, target].map((running) => running[Symbol.asyncDispose]()))
})

function agena(
  running: RunningStandalone,
  words: string,
  input?: string | Buffer,
  more: string[] = [],
) {
  return callAgena([...words.split(' '), ...more, '-n', running.server.nameServerAddress], {
    input: input as string,
  })
}

async function output(running: RunningStandalone, words: string, input?: string, more?: string[]) {
  const end = await agena(running, words, input, more)
  expect(end.exitCode, end.stderr).toBe(0)
  return end.stdout
}

const linesOf = (text: string) => text.split('\n').filter((line) => line !== '')
const objectsOf = (text: string) => linesOf(text).map((line) => JSON.parse(line))
const create = (running: RunningStandalone, topic: string, more = '-w 4 -r 4') =>
  output(running, `admin updateTopic -c DefaultCluster -t ${topic} ${more}`)

async function copy(topic: string) {
  const printed = await output(source, `consume -t ${topic} --until end --json`)
  await output(target, `produce -t ${topic}`, printed, AS_JSON)
  const copied = await output(target, `consume -t ${topic} --until end --json`)
  return [objectsOf(printed), objectsOf(copied)] as const
}

test.each(['', ' -g readers'])(
  'consume%s stops at the end, with empty and filtered queues',
  async (group) => {
    const topic = `End${group.length}`
    await create(source, topic)
    expect(await output(source, `consume -t ${topic} --until end${group}`)).toBe('')
    for (const tags of ['paid', 'open', 'open'])
      await producer.send({ topic, body: tags, tags }, { shardingKey: '1' })
    await producer.send({ topic, body: 'open', tags: 'open' }, { shardingKey: '2' })
    expect(await output(source, `consume -t ${topic} --until end --tags paid${group}`)).toBe(
      'paid\n',
    )
  },
)

test('a queue that has become shorter, as on a slave, is not at its end', async () => {
  await create(source, 'Shortened', '-w 1 -r 1')
  await producer.send({ topic: 'Shortened', body: 'unread' })
  const wanted = { namesrv: source.server.nameServerAddress, topic: 'Shortened' }
  await using end = new ConsumeEnd(wanted, 'end')
  await end.measure()
  await output(source, 'admin deleteTopic -c DefaultCluster -t Shortened')
  await create(source, 'Shortened', '-w 1 -r 1')
  const isReached = () => end.isReached({ positionOf: () => 0 } as never, true)
  expect([await isReached(), await isReached()]).toEqual([false, false])
})

test('a group stops at a time, and commits nothing after it', async () => {
  const send = (body: string) => producer.send({ topic: 'Times', body }, { shardingKey: '1' })
  await send('early')
  await sleep(5)
  const until = new Date().toISOString()
  await send('late')
  expect(await output(source, `consume -t Times -g timed --until ${until}`)).toBe('early\n')
  expect(await output(source, 'consume -t Times -g timed --until end')).toBe('late\n')
  expect(await output(source, 'consume -t Times --from first --until +1s')).toBe('early\nlate\n')
})

test.each([
  'consume -t A --from last --until end',
  'consume -t A --from -1h --until -2h',
  'consume -t A -g g --until end --lite-topic a',
  'produce -t A --input-format json --tags a',
  'produce -t A --input-format json --count 1',
])('%s is rejected', async (words) => {
  expect((await agena(source, words)).exitCode).toBe(2)
})

test('a copy has the content and the order of each queue, in fewer queues too', async () => {
  await create(source, 'Orders', '-w 8 -r 8')
  await create(target, 'Orders', '-w 3 -r 3')
  const bodies = ['two\nlines', randomBytes(50), 'packed '.repeat(9000), randomBytes(9000)]
  const sends = Array.from({ length: 300 }, (_, at) => {
    const body = at === 77 ? 'x'.repeat(6 * MIB) : bodies[at % 4]!
    const message = {
      topic: 'Orders',
      body,
      keys: [`k${at}`, 'all'],
      tags: 'paid',
      flag: at,
      properties: { at: `${at}` },
    }
    return producer.send(message, { shardingKey: String(at % 11), timeoutMs: 30_000 })
  })
  await Promise.all(sends)
  const [before, after] = await copy('Orders')
  const contents = (all: typeof before) =>
    Object.groupBy(
      all.map(({ body, bodyBase64, flag, keys, tags, properties: { at, __SHARDINGKEY } }) => ({
        body,
        bodyBase64,
        flag,
        keys,
        tags,
        at,
        __SHARDINGKEY,
      })),
      ({ flag }) => before.find((one) => one.flag === flag).queueId,
    )
  expect(after).toHaveLength(300)
  expect(contents(after)).toEqual(contents(before))
  for (const { flag, queueId } of after)
    expect(queueId).toBe(before.find((one) => one.flag === flag).queueId % 3)
})

test('scheduled and transactional messages become plain ones, in a new topic', async () => {
  await producer.send({ topic: 'Kinds', body: 'timed', delayMs: 1000 })
  await producer.send({ topic: 'Kinds', body: 'level', delayLevel: 1 })
  await using shop = await TransactionProducer.start({
    nameServers,
    group: 'halves',
    checkTransaction: () => 'commit',
  })
  await shop.sendInTransaction({ topic: 'Kinds', body: 'committed' }, async () => 'commit')
  await output(source, 'consume -t Kinds --from first --count 3')
  const [, after] = await copy('Kinds')
  expect(after.map(({ body }) => String(body)).sort()).toEqual(['committed', 'level', 'timed'])
  const names = after.flatMap(({ properties }) => Object.keys(properties))
  expect(names.filter((name) => /TIMER|DELAY|REAL|TRAN|PGROUP/i.test(name))).toEqual([])
})

test('lite topics are copied, and their groups have a lag', async () => {
  for (const running of [source, target]) {
    await create(running, 'Chats', '-a +message.type=LITE')
    await output(
      running,
      'admin updateSubGroup -c DefaultCluster -g gateways --attributes +lite.bind.topic=Chats',
    )
  }
  const sentMs = Date.now()
  await output(source, 'produce -t Chats --lite-topic ann', 'a\nb\nc\n')
  await copy('Chats')
  expect(await output(target, 'consume -t Chats -g gateways --count 1 --lite-topic ann')).toBe(
    'a\n',
  )
  const [row] = objectsOf(await output(target, 'lag -g gateways --json'))
  expect(row).toMatchObject({ topic: 'Chats', lagCount: 2, hasExpired: false })
  expect(row.behindMs).toBeGreaterThan(0)
  expect(row.behindMs).toBeLessThanOrEqual(Date.now() - sentMs)
})

test('an export can be sent, also when it was saved as UTF-16', async () => {
  await producer.send({ topic: 'Saved', body: Buffer.of(255, 0), keys: ['a', 'b'] })
  const { stdout } = await callAgena(['store', 'export', source.directory, 'Saved'])
  const saved = Buffer.from(`\ufeff${stdout.replace('\n', '\r\n')}\r\n`, 'utf16le')
  expect(
    (await agena(target, 'produce -t Saved --property from=old', saved, AS_JSON)).exitCode,
  ).toBe(0)
  expect(objectsOf(await output(target, 'consume -t Saved --until end --json'))).toMatchObject([
    { bodyBase64: '/wA=', keys: ['a', 'b'], properties: { from: 'old' } },
  ])
  const plain = await agena(target, 'produce -t Plain', stdout)
  expect(plain.stderr).toContain('--input-format json')
  expect(await output(target, 'consume -t Plain --until end')).toBe(stdout)
})

test.each([
  ['Cut', '{"queueId":1,"bo', 'TRANSFER_LINE_INVALID'],
  ['Empty', '{"queueId":1,"body":""}', 'CLIENT_MESSAGE_ILLEGAL'],
  [
    'Huge',
    JSON.stringify({ queueId: 1, bodyBase64: randomBytes(5 * MIB).toString('base64') }),
    'CLIENT_',
  ],
])('a bad line ends the copy without a gap: %s', async (topic, bad, code) => {
  const lines = Array.from({ length: 20 }, (_, at) =>
    at === 9 ? bad : `{"queueId":1,"body":"${at + 1}"}`,
  )
  const end = await agena(target, `produce -t ${topic}`, lines.join('\n'), AS_JSON)
  expect(end.exitCode).toBe(1)
  expect(end.stderr).toMatch(
    new RegExp(`sent 9 messages to ${topic}, all up to line 9\nagena: line 10: .*${code}`),
  )
  expect(linesOf(await output(target, `consume -t ${topic} --until end`)).join('')).toBe(
    '123456789',
  )
})

test('lag shows pulling and popping groups, and no all-clear without a broker', async () => {
  await output(source, 'produce -t Work --sharding-key 1 --count 5')
  await output(source, 'consume -t Work -g pullers --until end --count 2')
  await using popper = await SimpleConsumer.start({
    nameServers,
    group: 'poppers',
    subscriptions: { Work: '*' },
    consumeFrom: 'first',
  })
  await popper.ack((await popper.receive({ countMax: 2 })).slice(0, 1))
  const rows = objectsOf(await output(source, 'lag -t Work --json'))
  expect(Object.fromEntries(rows.map((row) => [row.group, row.lagCount]))).toEqual({
    pullers: 3,
    poppers: 4,
  })
  expect(await output(source, 'lag -g pullers')).toMatch(
    /^GROUP +TOPIC +LAG +BEHIND\npullers +Work +3 +\d+ s\n$/,
  )
  expect(await agena(source, 'lag -g nobody')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('ADMIN_NOT_FOUND'),
  })
  using _ = vi
    .spyOn(AdminClient.prototype, 'ask')
    .mockRejectedValue(new ClientError('CLIENT_TIMEOUT', 'no response'))
  expect(await agena(source, 'lag')).toMatchObject({
    exitCode: 1,
    stdout: '',
    stderr: expect.stringContaining('no offsets from'),
  })
})

test.each(['consume -t Part --until end', 'lag -t Part'])(
  '%s fails without a master',
  async (words) => {
    await output(source, 'produce -t Part --count 2')
    await output(source, 'consume -t Part -g partial --until end --count 1')
    using _ = vi
      .spyOn(BrokerAdmin.prototype, 'missing')
      .mockResolvedValue(new ClientError('CLIENT_BROKER_NOT_FOUND', 'b is away'))
    expect(await agena(source, words)).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/message 1|>= \d/),
      stderr: expect.stringContaining('b is away'),
    })
  },
)

test.each([
  ['fresh1', 'resetOffsetByTime -g fresh1 -s -1h'],
  ['fresh2', 'cloneGroupOffset -s old -d fresh2'],
])('a replay into the new group %s names the command that creates it', async (group, replay) => {
  await output(source, 'produce -t Replay --count 1')
  await output(source, 'consume -t Replay -g old --until end')
  const words = `admin ${replay} -t Replay`
  const command = /"agena (.*)"/.exec((await agena(source, words)).stderr)![1]!
  expect(command).toContain(`-c DefaultCluster -g ${group}`)
  expect((await callAgena(command.split(' '))).exitCode).toBe(0)
  await output(source, words)
})
