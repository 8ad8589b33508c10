/**
 * Goal: messages that consumers send back are stored for a retry or as dead letters, with the
 * names, queues, levels, properties and answers of Java's broker.
 * Method: a running broker and raw commands. One retry is compared with a record that a broker of
 * Apache RocketMQ 5.5.0 wrote.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { decodeMessage, type StoredMessage } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { createRequest } from '../../../../net/remoting/remoting-command.ts'
import { clockOfFile } from '../../../helpers/clock-of-file.ts'
import { REQUEST_TIMEOUT_MS } from '../../../helpers/request-of.ts'
import { newName, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { readExpectedStore } from '../../../helpers/store-fixtures.ts'

const { CONSUMER_SEND_MSG_BACK, LOCK_BATCH_MQ, SEND_MESSAGE_V2 } = RequestCode
const { VIEW_BROKER_STATS_DATA } = RequestCode
const { UPDATE_AND_CREATE_SUBSCRIPTIONGROUP } = RequestCode
const SCHEDULE = 'SCHEDULE_TOPIC_XXXX'
/** At every other delay level, messages stay in the schedule topic while the tests run. */
const SHORT_LEVEL = 5

type Fields = Readonly<Record<string, string | number | boolean>>

const clock = clockOfFile()
let running: RunningStandalone
let topic: string
let group: string
let retryTopic: string
let deadLetterTopic: string

beforeAll(async () => {
  const delays = Array.from({ length: 18 }, (_, index) => (index + 1 === SHORT_LEVEL ? '1s' : '1h'))
  const delayLevels = delays.join(' ')
  running = await RunningStandalone.start({ store: { delayLevels } })
})
afterAll(() => running[Symbol.asyncDispose]())
beforeEach(() => {
  topic = newName()
  group = newName('readers')
  retryTopic = `%RETRY%${group}`
  deadLetterTopic = `%DLQ%${group}`
})

async function send(
  properties: Readonly<Record<string, string>> = {},
  fields: Fields = {},
): Promise<StoredMessage> {
  const i = encodeProperties(new Map(Object.entries(properties))).toString()
  const answer = await running.ask(SEND_MESSAGE_V2, sendFields(topic, { i, ...fields }))
  expect(answer.code, answer.remark).toBe(0)
  return recordAt(Number.parseInt(answer.extFields.get('msgId')!.slice(-16), 16))
}

/** The record that the broker has made last. */
function lastOf(): Promise<StoredMessage> {
  return recordAt(running.server.broker.store.log.lastPhysicalOffset)
}

async function recordAt(physicalOffset: number): Promise<StoredMessage> {
  const record = await running.server.broker.store.readRecord(physicalOffset)
  return decodeMessage(record ?? Buffer.alloc(0))
}

function back(offset: number, fields: Fields = {}): Promise<RemotingCommand> {
  return running.ask(CONSUMER_SEND_MSG_BACK, { offset, group, delayLevel: 0, ...fields })
}

async function updateGroup(config: object): Promise<void> {
  const body = Buffer.from(JSON.stringify({ groupName: group, ...config }))
  const answer = await running.ask(UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body)
  expect(answer.code).toBe(0)
}

describe('a message that comes back', () => {
  test('is not mistaken for another one that has got its offset', async () => {
    const { messageId, physicalOffset } = await send({ UNIQ_KEY: 'next' })
    expect((await back(physicalOffset, { originMsgId: 'lost' })).code).toBe(1)
    expect(await lastOf()).toMatchObject({ physicalOffset })
    for (const originMsgId of ['next', messageId, '']) {
      expect((await back(physicalOffset, { originMsgId })).code).toBe(0)
    }
  })

  test.each([
    ['%RETRY%', 0],
    ['%DLQ%', -1],
  ])('is answered when the %s topic is on the disk', async (prefix, delayLevel) => {
    const sent = await send()
    expect((await back(sent.physicalOffset, { delayLevel })).code).toBe(0)
    const table = readFileSync(join(running.directory, 'config', 'topics.json'), 'utf8')
    expect(table).toContain(`"${prefix}${group}"`)
  })

  test.each([0, -1])(
    'at level %i is counted for the topic it first came to',
    async (delayLevel) => {
      const first = await send()
      expect((await back(first.physicalOffset, { delayLevel })).code).toBe(0)
      // And once more from where it waits now.
      const waiting = await lastOf()
      expect((await back(waiting.physicalOffset, { delayLevel })).code).toBe(0)
      const view = (statsKey: string) =>
        running.ask(VIEW_BROKER_STATS_DATA, { statsName: 'SNDBCK_PUT_NUMS', statsKey })
      expect((await view(`${topic}@${group}`)).code).toBe(0)
      expect((await view(`${waiting.topic}@${group}`)).code).toBe(ResponseCode.SYSTEM_ERROR)
    },
  )

  test('waits for its next try as the one that Java stored', async () => {
    const java = (await readExpectedStore('broker')).messages.find(
      (message) =>
        message.topic === SCHEDULE && message.properties['REAL_TOPIC']?.startsWith('%RETRY%'),
    )
    const sent = await send(
      { KEYS: 'key-3', TAGS: 'odd', number: '3', UNIQ_KEY: 'u', WAIT: 'true', DELAY: '1' },
      { g: 5, h: 9, f: 1 },
    )
    const answer = await back(sent.physicalOffset, { originMsgId: 'u' })
    expect(answer).toMatchObject({ code: ResponseCode.SUCCESS, remark: undefined })
    const stored = await lastOf()
    expect(stored).toMatchObject({ topic: SCHEDULE, queueId: 2, reconsumeTimes: 1, flag: 9 })
    const { bornTimestampMs, bornHost, body, sysFlag } = sent
    expect(stored).toMatchObject({ bornTimestampMs, bornHost, body, sysFlag })
    const names = [...stored.properties.keys()]
    expect(new Set(names)).toEqual(new Set(Object.keys(java?.properties ?? {})))
    expect(Object.fromEntries(stored.properties)).toMatchObject({
      RETRY_TOPIC: SCHEDULE,
      ORIGIN_MESSAGE_ID: sent.messageId,
      DELAY: '3',
      REAL_TOPIC: retryTopic,
      REAL_QID: '0',
      WAIT: 'false',
      UNIQ_KEY: 'u',
    })
  })

  test('names its present topic if an application has sent it on', async () => {
    await back((await send({ RETRY_TOPIC: 'Earlier' })).physicalOffset)
    expect((await lastOf()).properties.get('RETRY_TOPIC')).toBe(topic)
  })

  test('keeps its first topic and id, and waits longer each time', async () => {
    const first = { RETRY_TOPIC: 'Origin', ORIGIN_MESSAGE_ID: 'first', DELAY: '6' }
    const sent = await send({ ...first, DELAY: '0' }, { j: 4, b: retryTopic })
    await back(sent.physicalOffset)
    const stored = await lastOf()
    expect(stored).toMatchObject({ topic: SCHEDULE, queueId: 6, reconsumeTimes: 5 })
    expect(Object.fromEntries(stored.properties)).toMatchObject({ ...first, DELAY: '7' })
    await back(sent.physicalOffset, { delayLevel: 2 })
    expect(await lastOf()).toMatchObject({ topic: SCHEDULE, queueId: 1 })
    await back(sent.physicalOffset, { delayLevel: 77 })
    const longest = await lastOf()
    expect(longest).toMatchObject({ topic: SCHEDULE, queueId: 17 })
    expect(longest.properties.get('DELAY')).toBe('18')
  })

  test('comes to a queue of its group, as many as the group wants', async () => {
    await updateGroup({ retryQueueNums: 3 })
    const sent = await send()
    for (let count = 0; count < 20; count += 1) {
      await back(sent.physicalOffset, { delayLevel: SHORT_LEVEL })
    }
    const { store } = running.server.broker
    const ends = () => [0, 1, 2, 3].map((queueId) => store.maxQueueOffset(retryTopic, queueId))
    const sum = () => ends().reduce((total, end) => total + end, 0)
    await clock.hurry(expect.poll(sum).toBe(20), 1000)
    expect(ends()[3]).toBe(0)
  })

  test.each<[string, object, Fields, number, boolean]>([
    ['the last try of a group', {}, {}, 16, true],
    ['the try before', {}, {}, 15, false],
    ['the last try of a group with a limit', { retryMaxTimes: 2 }, {}, 2, true],
    [
      'a limit of the request goes before',
      { retryMaxTimes: 2 },
      { maxReconsumeTimes: 5 },
      4,
      false,
    ],
    ['the last try of a request', {}, { maxReconsumeTimes: 5 }, 5, true],
    ['a consumer that gives up', {}, { delayLevel: -1 }, 0, true],
  ])('%s', async (_what, config, fields, reconsumeTimes, isDead) => {
    await updateGroup(config)
    const sent = await send({ DELAY: '0' }, { j: reconsumeTimes })
    expect((await back(sent.physicalOffset, fields)).code).toBe(0)
    const stored = await lastOf()
    expect(stored).toMatchObject({
      topic: isDead ? deadLetterTopic : SCHEDULE,
      reconsumeTimes: reconsumeTimes + 1,
    })
    if (!isDead) return
    expect(Object.fromEntries(stored.properties)).toMatchObject({
      RETRY_TOPIC: topic,
      ORIGIN_MESSAGE_ID: sent.messageId,
      DELAY: '0',
    })
    const answer = await running.ask(RequestCode.GET_TOPIC_CONFIG, { topic: deadLetterTopic })
    expect(JSON.parse(answer.body.toString())).toMatchObject({ readQueueNums: 1, perm: 6 })
  })

  test('a client older than 3.4.9 has no say in the number of tries', async () => {
    const sent = await send({}, { j: 3 })
    const fields = { offset: sent.physicalOffset, group, delayLevel: 0 }
    const extFields = new Map(
      Object.entries({ ...fields, maxReconsumeTimes: 1 }).map(([name, value]) => [
        name,
        String(value),
      ]),
    )
    const request = createRequest(CONSUMER_SEND_MSG_BACK, { extFields })
    request.version = 120
    const answer = await running.client.invoke(
      running.server.brokerAddress,
      request,
      REQUEST_TIMEOUT_MS,
    )
    expect(answer.code).toBe(0)
    expect(await lastOf()).toMatchObject({ topic: SCHEDULE })
  })

  test('of a group without retries is dropped', async () => {
    await updateGroup({ retryQueueNums: 0 })
    const sent = await send()
    expect((await back(sent.physicalOffset)).code).toBe(0)
    expect((await lastOf()).physicalOffset).toBe(sent.physicalOffset)
  })
})

describe('a send back is refused', () => {
  test('for an offset where no message is', async () => {
    const sent = await send()
    const answer = await back(7)
    expect(answer.code).toBe(ResponseCode.SYSTEM_ERROR)
    expect(answer.remark).toContain('physical offset 7')
    expect((await lastOf()).physicalOffset).toBe(sent.physicalOffset)
  })

  test('for an unknown group', async () => {
    const sent = await send()
    await using _changed = await running.change({ autoCreateSubscriptionGroup: false })
    const answer = await back(sent.physicalOffset)
    expect(answer.code).toBe(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST)
    expect(answer.remark).toContain(`group ${group} does not exist`)
    expect((await lastOf()).physicalOffset).toBe(sent.physicalOffset)
  })

  test('for a broker and a topic that may not be written', async () => {
    const sent = await send()
    await back(sent.physicalOffset)
    const config = {
      topic: retryTopic,
      defaultTopic: 'TBW102',
      readQueueNums: 1,
      writeQueueNums: 1,
    }
    const readOnly = { ...config, perm: 4, topicFilterType: 'SINGLE_TAG', order: false }
    await running.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, readOnly)
    const ofTopic = await back(sent.physicalOffset)
    expect(ofTopic.code).toBe(ResponseCode.NO_PERMISSION)
    expect(ofTopic.remark).toContain(retryTopic)
    await using _changed = await running.change({ brokerPermission: 4 })
    const ofBroker = await back(sent.physicalOffset)
    expect(ofBroker.code).toBe(ResponseCode.NO_PERMISSION)
    expect(ofBroker.remark).toContain('broker 127.0.0.1 has no write permission')
  })
})

describe('a retry that a client sends itself', () => {
  const i = encodeProperties(new Map([['DELAY', '4']])).toString()
  const sendRetry = (fields: Fields) => send({}, { b: retryTopic, e: 0, i, ...fields })

  test.each<[string, Fields, boolean]>([
    ['waits by its level', { j: 16 }, false],
    ['is a dead letter when it is one too many', { j: 17 }, true],
    ['is a dead letter when the request says so', { j: 3, l: 2 }, true],
    ['is tried as often as the request says', { j: 3, l: 3 }, false],
  ])('%s', async (_what, fields, isDead) => {
    const stored = await sendRetry(fields)
    expect(stored).toMatchObject({
      topic: isDead ? deadLetterTopic : SCHEDULE,
      queueId: isDead ? 0 : 3,
    })
    expect(stored.properties.get('DELAY')).toBe(isDead ? '-1' : '4')
  })

  test('is a dead letter of a group that consumes in order', async () => {
    const mqSet = [{ topic, brokerName: running.server.broker.config.brokerName, queueId: 0 }]
    const lock = Buffer.from(JSON.stringify({ consumerGroup: group, clientId: 'c', mqSet }))
    expect((await running.ask(LOCK_BATCH_MQ, {}, lock)).code).toBe(0)
    const stored = await sendRetry({ j: 1 })
    expect(stored).toMatchObject({ topic: deadLetterTopic, reconsumeTimes: 1 })
    expect(await sendRetry({ j: 0, l: 0 })).toMatchObject({ topic: deadLetterTopic })
    expect(await sendRetry({ j: 0 })).toMatchObject({ topic: SCHEDULE })
  })
})
