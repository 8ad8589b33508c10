import { expect, test } from 'vitest'
import { produceCommand } from '../../../net/console/messages/produce-command.ts'

test.each([
  ['Orders', { REAL_TOPIC: 'Earlier', RETRY_TOPIC: 'Earlier' }],
  ['rmq_sys_wheel_timer', { REAL_TOPIC: 'Orders' }],
  ['RMQ_SYS_TRANS_HALF_TOPIC', { REAL_TOPIC: 'Orders' }],
  ['SCHEDULE_TOPIC_XXXX', { REAL_TOPIC: '%RETRY%billing', RETRY_TOPIC: 'Orders' }],
  ['%DLQ%billing', { REAL_TOPIC: '%RETRY%billing', RETRY_TOPIC: 'Orders' }],
  ['%DLQ%billing', { RETRY_TOPIC: '%RETRY%billing_Orders' }],
  ['%DLQ%billing', { RETRY_TOPIC: '%RETRY%billing+Orders' }],
])('the command for a message in %s sends to its own topic', (topic, properties) => {
  const message = { topic, keys: [], properties: new Map(Object.entries(properties)) }
  expect(produceCommand(['127.0.0.1:9876'], message, 'x')).toContain('-t Orders --file -')
})
