/** Sends over the wire: stored records, answers and refusals. */
import { mkdirSync, readFileSync, rmdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { encodeBatch } from '../../../../engine/format/batch-format.ts'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { decodeMessage, type StoredMessage } from '../../../../engine/format/stored-message.ts'
import { MULTI_TAGS_FLAG } from '../../../../engine/format/sys-flag.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { type Fields, REQUEST_TIMEOUT_MS, requestOf } from '../../../helpers/request-of.ts'
import { newName, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'

const { SEND_MESSAGE_V2, SEND_MESSAGE, SEND_BATCH_MESSAGE } = RequestCode

const running = await RunningStandalone.start()
afterAll(() => running[Symbol.asyncDispose]())
let topic: string

beforeEach(() => {
  topic = newName()
})

function properties(entries: Record<string, string>): string {
  return encodeProperties(new Map(Object.entries(entries))).toString()
}

async function stored(messageId: string): Promise<StoredMessage> {
  const offset = Number.parseInt(messageId.slice(-16), 16)
  const answer = await running.ask(RequestCode.VIEW_MESSAGE_BY_ID, { offset })
  expect(answer.code).toBe(ResponseCode.SUCCESS)
  return decodeMessage(answer.body)
}

describe('a send', () => {
  it.each(['JSON', 'ROCKETMQ'] as const)(
    'in %s is stored and answered with its place',
    async (type) => {
      const fields = sendFields(topic, { e: 2, h: 7, i: properties({ KEYS: 'k', own: 'ä"\\' }) })
      const body = Buffer.from('hello')
      const first = await running.ask(SEND_MESSAGE_V2, fields, body, type)
      const second = await running.ask(SEND_MESSAGE_V2, fields, body, type)
      expect([first.code, second.code]).toEqual([0, 0])
      expect(second.extFields.get('queueId')).toBe('2')
      expect(second.extFields.get('queueOffset')).toBe('1')
      expect(second.extFields.get('MSG_REGION')).toBe('DefaultRegion')
      expect(second.extFields.get('TRACE_ON')).toBe('true')
      const message = await stored(second.extFields.get('msgId') ?? '')
      expect(message).toMatchObject({ topic, queueId: 2, queueOffset: 1, flag: 7 })
      expect(message.messageId).toBe(second.extFields.get('msgId'))
      expect(message.body.toString()).toBe('hello')
      expect(message.bornTimestampMs).toBe(1_700_000_000_000)
      const { UNIQ_KEY, ...rest } = Object.fromEntries(message.properties)
      expect(UNIQ_KEY).toBe(second.extFields.get('transactionId'))
      expect(rest).toEqual({
        KEYS: 'k',
        own: 'ä"\\',
        MSG_REGION: 'DefaultRegion',
        TRACE_ON: 'true',
        CLUSTER: 'DefaultCluster',
      })
    },
  )

  it('to a new topic is answered when the topic is on the disk', async () => {
    const table = join(running.directory, 'config', 'topics.json')
    for (const name of ['First', 'Second', 'Third']) {
      const send = () => running.ask(SEND_MESSAGE_V2, sendFields(name), Buffer.from('x'))
      const answers = await Promise.all([send(), send(), send()])
      const saved = readFileSync(table, 'utf8')
      expect(saved).toContain(`"${name}"`)
      const offsets = answers.map(({ extFields }) => extFields.get('queueOffset'))
      expect(offsets).toEqual(['0', '1', '2'])
    }
  })

  it('to new topics that come all at once is answered each, and saves are shared', async () => {
    const table = join(running.directory, 'config', 'topics.json')
    const topics = Array.from({ length: 100 }, (_, index) => `Topic${index}`)
    const clients = Array.from({ length: 10 }, () => new RemotingClient({}))
    let replaced = 0
    let last = ''
    const send = async (name: string, index: number) => {
      const request = requestOf(SEND_MESSAGE_V2, sendFields(name), Buffer.from('x'))
      const client = clients[index % clients.length]
      const answer = await client?.invoke(running.server.brokerAddress, request, REQUEST_TIMEOUT_MS)
      expect(answer?.code).toBe(ResponseCode.SUCCESS)
      const saved = readFileSync(table, 'utf8')
      expect(saved).toContain(`"${name}"`)
      if (saved !== last) replaced += 1
      last = saved
    }
    // Sends that still have to connect do not come all at once.
    for (const index of clients.keys()) await send('Connected', index)
    replaced = 0
    await Promise.all(topics.map(send))
    await Promise.all(clients.map((client) => client.close()))
    // In threads, the system's scheduler decides which sends arrive in time for a save.
    if (process.env['AGENA_NETWORK_THREADS']) return
    expect(replaced).toBeLessThan(topics.length / 5)
  })

  it('to new topics on one connection shares saves, and keeps its order', async () => {
    const names = Array.from({ length: 60 }, (_, index) => `${topic}-${index % 30}`)
    const send = (name: string) => running.ask(SEND_MESSAGE_V2, sendFields(name), Buffer.from('x'))
    await send(topic)
    const tables = new Set<string>()
    const sent = names.map(async (name) => {
      const { extFields } = await send(name)
      tables.add(readFileSync(join(running.directory, 'config', 'topics.json'), 'utf8'))
      return extFields.get('queueOffset')
    })
    expect(await Promise.all(sent)).toEqual(names.map((_, index) => (index < 30 ? '0' : '1')))
    // In threads, the system's scheduler decides which sends arrive in time for a save.
    if (!process.env['AGENA_NETWORK_THREADS']) expect(tables.size).toBeLessThan(5)
  })

  it('to a new topic is rejected until the topic can be saved, which is logged', async () => {
    const errors: string[] = []
    const logger = { ...silentLogger, error: (message: string) => void errors.push(message) }
    await using own = await RunningStandalone.start({}, { logger })
    const send = (name: string) => own.ask(SEND_MESSAGE_V2, sendFields(name), Buffer.from(name))
    await send('Old')
    // Where the table would be written before it is moved into place stands a folder.
    const obstacle = join(own.directory, 'config', 'topics.json.tmp')
    mkdirSync(obstacle, { recursive: true })
    const answers = await Promise.all(['First', 'Second', 'First', 'Old'].map(send))
    const { SUCCESS, SYSTEM_ERROR } = ResponseCode
    expect(answers.map(({ code }) => code)).toEqual([
      SYSTEM_ERROR,
      SYSTEM_ERROR,
      SYSTEM_ERROR,
      SUCCESS,
    ])
    expect(answers[0]!.remark).toContain('First could not be saved')
    expect(own.server.broker.store.maxQueueOffset('First', 0)).toBe(0)
    expect(errors).toContainEqual(expect.stringMatching(/cannot save .*topics\.json: .*EISDIR/))
    rmdirSync(obstacle)
    await expect.poll(async () => (await send('First')).code).toBe(SUCCESS)
    const saved = readFileSync(join(own.directory, 'config', 'topics.json'), 'utf8')
    for (const name of ['First', 'Second']) expect(saved).toContain(`"${name}"`)
  })

  it('with long names is stored the same', async () => {
    const answer = await running.ask(SEND_MESSAGE, {
      producerGroup: 'writers',
      topic,
      defaultTopic: 'TBW102',
      defaultTopicQueueNums: 4,
      queueId: 1,
      sysFlag: 0,
      bornTimestamp: 5,
      flag: 0,
      properties: properties({ UNIQ_KEY: 'mine', CLUSTER: 'elsewhere', POP_CK: 'a b' }),
    })
    const message = await stored(answer.extFields.get('msgId') ?? '')
    expect(message.properties.get('UNIQ_KEY')).toBe('mine')
    expect(message.properties.get('CLUSTER')).toBe('DefaultCluster')
    expect(message.properties.has('POP_CK')).toBe(false)
    expect(message.body).toHaveLength(0)
  })

  it('to a topic of several tags a message is marked so', async () => {
    const created = await running.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, {
      topic,
      defaultTopic: 'TBW102',
      readQueueNums: 4,
      writeQueueNums: 4,
      perm: 6,
      topicFilterType: 'MULTI_TAG',
      order: false,
    })
    expect(created.code).toBe(0)
    const answer = await running.ask(SEND_MESSAGE_V2, sendFields(topic), Buffer.from('x'))
    const message = await stored(answer.extFields.get('msgId') ?? '')
    expect(message.sysFlag).toBe(MULTI_TAGS_FLAG)
  })

  it('makes its topic with the queues that the sender wishes, at most eight', async () => {
    await running.ask(SEND_MESSAGE_V2, sendFields('Few', { d: 2 }))
    await running.ask(SEND_MESSAGE_V2, sendFields('Many', { d: 100 }))
    const config = async (name: string) => {
      const answer = await running.ask(RequestCode.GET_TOPIC_CONFIG, { topic: name })
      return JSON.parse(answer.body.toString())
    }
    expect(await config('Few')).toMatchObject({ readQueueNums: 2, writeQueueNums: 2, perm: 6 })
    expect(await config('Many')).toMatchObject({ readQueueNums: 8, writeQueueNums: 8, perm: 6 })
  })

  it('lets the broker choose the queue', async () => {
    const answer = await running.ask(SEND_MESSAGE_V2, sendFields(topic, { e: -1 }))
    expect(Number(answer.extFields.get('queueId'))).toBeGreaterThanOrEqual(0)
    expect(Number(answer.extFields.get('queueId'))).toBeLessThan(4)
  })

  it('waits for its flush in sync mode', async () => {
    await using own = await RunningStandalone.start({ store: { flush: 'sync' } })
    const { store } = own.server.broker
    for (let round = 0; round < 10; round += 1) {
      const answer = await own.ask(SEND_MESSAGE_V2, sendFields(topic), Buffer.alloc(5000))
      const offset = Number.parseInt(answer.extFields.get('msgId')?.slice(-16) ?? '', 16)
      expect(store.flushedOffset).toBeGreaterThan(offset)
    }
    const unsynced = sendFields(topic, { i: properties({ WAIT: 'false' }) })
    expect((await own.ask(SEND_MESSAGE_V2, unsynced)).code).toBe(0)
  })

  it('keeps order and loses nothing while segments roll under many connections', async () => {
    const body = Buffer.alloc(20_000, 'b')
    const sends = Array.from({ length: 400 }, (_, index) =>
      running.ask(SEND_MESSAGE_V2, sendFields(topic, { e: index % 4, g: index }), body),
    )
    const answers = await Promise.all(sends)
    expect(answers.every(({ code }) => code === 0)).toBe(true)
    const offsets = answers.map(({ extFields }) => Number(extFields.get('queueOffset')))
    expect(offsets).toEqual(answers.map((_, index) => Math.floor(index / 4)))
    expect(running.server.broker.store.log.segments.count).toBeGreaterThan(6)
  })
})

describe('a message of a priority', () => {
  it.each([
    ['goes to the queue of that number', { _SYS_MSG_PRIORITY_: '2' }, 2, '2'],
    ['goes to the last queue when there are fewer', { _SYS_MSG_PRIORITY_: '70' }, 3, '70'],
    ['goes where its sender wants when it is below 0', { _SYS_MSG_PRIORITY_: '-1' }, 1, '-1'],
    ['goes where its sender wants when it is no number', { _SYS_MSG_PRIORITY_: 'a' }, 1, 'a'],
    ['loses it to a sharding key', { _SYS_MSG_PRIORITY_: '2', __SHARDINGKEY: 'k' }, 1, undefined],
  ])('%s', async (_what, own, queueId, priority) => {
    for (const isAgain of [false, true]) {
      const fields = sendFields(topic, { e: 1, i: properties({ UNIQ_KEY: 'mine', ...own }) })
      const answer = await running.ask(SEND_MESSAGE_V2, fields, Buffer.from('x'))
      expect(answer.extFields.get('queueId')).toBe(String(queueId))
      const message = await stored(answer.extFields.get('msgId') ?? '')
      expect(message).toMatchObject({ queueId, queueOffset: isAgain ? 1 : 0 })
      expect(message.properties.get('_SYS_MSG_PRIORITY_')).toBe(priority)
    }
  })
})

describe('a batch', () => {
  const inner = (text: string) => ({
    flag: 1,
    body: Buffer.from(text),
    properties: new Map([['TAGS', text]]),
  })

  it('is stored message by message, and answered with all their ids', async () => {
    const body = encodeBatch(['a', 'b', 'c'].map(inner))
    const answer = await running.ask(SEND_BATCH_MESSAGE, sendFields(topic, { m: true }), body)
    expect(answer.code).toBe(0)
    expect(answer.extFields.get('queueOffset')).toBe('0')
    const ids = answer.extFields.get('msgId')?.split(',') ?? []
    const messages = await Promise.all(ids.map((id) => stored(id)))
    expect(messages.map((message) => message.body.toString())).toEqual(['a', 'b', 'c'])
    expect(messages.map(({ queueOffset }) => queueOffset)).toEqual([0, 1, 2])
    expect(messages.map((message) => message.properties.get('TAGS'))).toEqual(['a', 'b', 'c'])
  })

  it('is answered with the unique key of its sender, and with none otherwise', async () => {
    const body = encodeBatch(['a', 'b'].map(inner))
    const send = (more: Record<string, string | boolean | number>) =>
      running.ask(SEND_BATCH_MESSAGE, sendFields(topic, { m: true, ...more }), body)
    const named = await send({ i: properties({ UNIQ_KEY: 'mine' }) })
    expect(named.extFields.get('transactionId')).toBe('mine')
    for (const own of [{}, { WAIT: 'true' }, { CLUSTER: 'elsewhere' }]) {
      const nameless = await send({ i: properties(own) })
      expect(nameless.code).toBe(ResponseCode.SUCCESS)
      expect(nameless.extFields.has('transactionId')).toBe(false)
      const [id = ''] = nameless.extFields.get('msgId')?.split(',') ?? []
      expect(Object.fromEntries((await stored(id)).properties)).toEqual({ TAGS: 'a' })
    }
  })

  it('that is no sequence of messages leaves nothing behind', async () => {
    const body = encodeBatch(['a', 'b'].map(inner))
    const fields = sendFields(topic, { m: true })
    for (const broken of [body.subarray(0, -1), Buffer.concat([body, Buffer.from('x')])]) {
      const answer = await running.ask(SEND_BATCH_MESSAGE, fields, broken)
      expect(answer.code).toBe(ResponseCode.MESSAGE_ILLEGAL)
    }
    const delayed = encodeBatch([
      inner('a'),
      { ...inner('b'), properties: new Map([['DELAY', '3']]) },
    ])
    const refused = await running.ask(SEND_BATCH_MESSAGE, fields, delayed)
    expect(refused).toMatchObject({ code: ResponseCode.MESSAGE_ILLEGAL })
    expect(refused.remark).toContain('DELAY')
    const zeroed = Buffer.from(body)
    zeroed[zeroed.length - 2] = 0
    const answer = await running.ask(SEND_BATCH_MESSAGE, fields, zeroed)
    expect(answer).toMatchObject({ code: ResponseCode.MESSAGE_ILLEGAL })
    expect(answer.remark).toContain('U+0000')
    expect(running.server.broker.store.maxQueueOffset('T', 0)).toBe(0)
  })
})

describe('a send is refused', () => {
  it.each([
    ['an unknown topic', { c: 'NoSuchTopic' }, ResponseCode.TOPIC_NOT_EXIST, 'not exist'],
    ['a queue that is not there', { e: 4 }, ResponseCode.INVALID_PARAMETER, 'sent to queue 4'],
    ['a topic with illegal characters', { b: 'a b' }, ResponseCode.INVALID_PARAMETER, 'illegal'],
    ['a blank topic', { b: '' }, ResponseCode.INVALID_PARAMETER, 'is empty'],
    [
      'a topic of the system',
      { b: 'SCHEDULE_TOPIC_XXXX' },
      ResponseCode.NO_PERMISSION,
      'cannot send to the internal topic',
    ],
    ['a topic that is too long', { b: 't'.repeat(128) }, ResponseCode.INVALID_PARAMETER, '127'],
    [
      'a delay that is no number',
      { i: properties({ DELAY: 'soon' }) },
      ResponseCode.MESSAGE_ILLEGAL,
      'DELAY',
    ],
    [
      'a delay of a batch',
      { i: properties({ DELAY: '3' }), m: true },
      ResponseCode.MESSAGE_ILLEGAL,
      'batches',
    ],
    [
      'a time of delivery of a batch, which no broker knows',
      { i: properties({ TIMER_DELAY_MS: '99' }), m: true },
      ResponseCode.MESSAGE_ILLEGAL,
      'scheduled delivery',
    ],
    [
      'a transaction without a producer group',
      { i: properties({ TRAN_MSG: 'TRUE' }), f: 4 },
      ResponseCode.MESSAGE_ILLEGAL,
      'PGROUP',
    ],
    [
      'a transaction with a delay, which RocketMQ loses',
      { i: properties({ TRAN_MSG: 'true', PGROUP: 'P', DELAY: '3' }), f: 4 },
      ResponseCode.MESSAGE_ILLEGAL,
      'delay',
    ],
    [
      'a transaction with a time of delivery',
      { i: properties({ TRAN_MSG: 'true', PGROUP: 'P', TIMER_DELAY_SEC: '3' }), f: 4 },
      ResponseCode.MESSAGE_ILLEGAL,
      'delay',
    ],
    [
      'the flag of a transaction without its property',
      { f: 4 },
      ResponseCode.MESSAGE_ILLEGAL,
      'TRAN_MSG',
    ],
    [
      'a transaction of a batch, which no broker takes',
      { i: properties({ TRAN_MSG: 'true' }), f: 4, m: true },
      ResponseCode.MESSAGE_ILLEGAL,
      'transactions',
    ],
    [
      'properties that are too long',
      { i: properties({ long: 'p'.repeat(40_000) }) },
      ResponseCode.MESSAGE_ILLEGAL,
      '32767',
    ],
    ['a zero in its properties', { i: 'a\u0001b\0\u0002' }, ResponseCode.MESSAGE_ILLEGAL, 'U+0000'],
  ])('for %s', async (_what, fields, code, remark) => {
    const before = running.server.broker.store.log.appendedOffset
    const answer = await running.ask(SEND_MESSAGE_V2, sendFields(topic, fields), Buffer.from('x'))
    expect(answer.code).toBe(code)
    expect(answer.remark).toContain(remark)
    expect(running.server.broker.store.log.appendedOffset).toBe(before)
  })

  it('for a body over maxMessageSize', async () => {
    await using _changed = await running.change({ maxMessageSize: 1000 })
    const answer = await running.ask(SEND_MESSAGE_V2, sendFields(topic), Buffer.alloc(1001))
    expect(answer.code).toBe(ResponseCode.MESSAGE_ILLEGAL)
    expect(answer.remark).toContain('1000')
  })

  it('for a missing topic that may not be made', async () => {
    await using _changed = await running.change({ autoCreateTopicEnable: false })
    const answer = await running.ask(SEND_MESSAGE_V2, sendFields(topic))
    expect(answer.code).toBe(ResponseCode.TOPIC_NOT_EXIST)
    expect(answer.remark).toContain(`topic ${topic} does not exist`)
  })

  it('for a feature that is off, with a code after which Java tries another broker', async () => {
    const off = { timerWheelEnable: false, rejectTransactionMessage: true }
    await using other = await RunningStandalone.start(off)
    const codeOf = async (fields: Fields): Promise<number> => {
      const answer = await other.ask(SEND_MESSAGE_V2, sendFields('T', fields), Buffer.from('x'))
      return answer.code
    }
    const timed = properties({ TIMER_DELAY_SEC: '60' })
    const half = properties({ TRAN_MSG: 'true', PGROUP: 'P' })
    expect(await codeOf({ i: timed })).toBe(ResponseCode.SYSTEM_ERROR)
    expect(await codeOf({ i: half, f: 4 })).toBe(ResponseCode.NO_PERMISSION)
    expect(other.server.broker.store.log.appendedOffset).toBe(0)
  })
})
