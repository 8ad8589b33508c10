/** Goal: invalid names are refused with RocketMQ's code and text. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../../net/broker/base/broker-error.ts'
import {
  flawOfGroupName,
  validateGroupName,
  validateTopicName,
} from '../../../../net/broker/topics/topic-validator.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import {
  isNotAllowedSendTopic,
  isSystemTopic,
  popRetryTopicsOf,
  retryTopicOf,
} from '../../../../net/protocol/system-topics.ts'

const ALLOWED = 'has illegal characters: use letters, digits, %, |, _ and -'

function flawOfTopicName(topic: string): string | undefined {
  try {
    validateTopicName(topic)
    return undefined
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    expect(error.responseCode).toBe(ResponseCode.INVALID_PARAMETER)
    return error.message
  }
}

test.each([
  ['orders', undefined],
  ['%|aZ09_-', undefined],
  ['a'.repeat(127), undefined],
  [`%RETRY%${'a'.repeat(248)}`, undefined],
  [`%DLQ%${'a'.repeat(250)}`, undefined],
  ['', 'the topic name is empty'],
  [' \t', 'the topic name is empty'],
  ['a.b', `the topic name a.b ${ALLOWED}`],
  ['a\nb', `the topic name a\nb ${ALLOWED}`],
  ['größe', `the topic name größe ${ALLOWED}`],
])('topic %j', (topic, flaw) => {
  expect(flawOfTopicName(topic)).toBe(flaw)
})

test('topics that are too long', () => {
  const long = 'a'.repeat(128)
  const ofTopic = `the topic name ${long} is longer than 127 characters`
  expect(flawOfTopicName(long)).toBe(ofTopic)
  const retry = `%RETRY%${'a'.repeat(249)}`
  expect(flawOfTopicName(retry)).toBe(`the topic name ${retry} is longer than 255 characters`)
})

test('groups', () => {
  const long = 'a'.repeat(121)
  expect(flawOfGroupName('a'.repeat(120))).toBeUndefined()
  expect(flawOfGroupName(' ')).toBe('the group name is empty')
  expect(flawOfGroupName('a@b')).toBe(`the group name a@b ${ALLOWED}`)
  expect(flawOfGroupName(long)).toBe(`the group name ${long} is longer than 120 characters`)
  expect(() => validateGroupName(long)).toThrow(BrokerError)
})

test('topics of the system', () => {
  const own = ['TBW102', 'SCHEDULE_TOPIC_XXXX', 'RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC', 'rmq_sys_any']
  expect(own.filter(isSystemTopic)).toEqual(own)
  expect(isSystemTopic('orders')).toBe(false)
  expect(['SCHEDULE_TOPIC_XXXX', 'SELF_TEST_TOPIC', 'TBW102'].map(isNotAllowedSendTopic)).toEqual([
    true,
    true,
    false,
  ])
})

test('topics of retries', () => {
  expect(retryTopicOf('shop')).toBe('%RETRY%shop')
  expect(popRetryTopicsOf('orders', 'shop')).toEqual(['%RETRY%shop+orders', '%RETRY%shop_orders'])
})
