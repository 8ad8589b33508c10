/** Goal: ext fields that a send writes itself equal those that the header table writes. */
import { expect, test } from 'vitest'
import { encodeHeaderFields } from '../../../net/protocol/header-table.ts'
import {
  CommonSendFields,
  type OwnSendHeader,
  SendFields,
} from '../../../net/protocol/send-fields.ts'
import { SendMessageRequestHeaderV2, toShortNames } from '../../../net/protocol/send-message.ts'
import { decodeFrame, encodeFrame } from '../../../net/remoting/command-codec.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import { rawFrameOf } from '../raw-frame.ts'

const defaults = {
  producerGroup: 'a "group"',
  defaultTopic: 'TBW102',
  defaultTopicQueueNums: 4,
  unitMode: false,
}
const plain = {
  topic: 'Orders',
  queueId: 3,
  sysFlag: 0,
  bornTimestamp: 1_795_233_623_639,
  flag: 0,
  properties: 'KEYS\u0001a b\u0002WAIT\u0001true\u0002',
  reconsumeTimes: 0,
  batch: false,
  maxReconsumeTimes: undefined,
  bname: 'broker-a',
}

test.each<Partial<OwnSendHeader>>([
  {},
  { sysFlag: 257, flag: -1, batch: true, queueId: -1 },
  { properties: 'ü\u0001"\\\u0002\ud83d\ude00\u0001\n\u0002', topic: '%RETRY%g' },
  { properties: undefined, bname: undefined, reconsumeTimes: undefined },
  { properties: '单'.repeat(10_000), topic: '单'.repeat(40), bname: '单'.repeat(41) },
  { flag: -0x8000_0000, bornTimestamp: Number.MAX_SAFE_INTEGER },
  { reconsumeTimes: 3, maxReconsumeTimes: 16, bname: 'ä"\\' },
])('fields %#', (changed) => {
  const header = { ...plain, ...changed }
  const prepared = new SendFields(new CommonSendFields(defaults), header)
  const request = createRequest(310, { prepared, extFields: new Map([['ns', '单']]) }, 'ROCKETMQ')
  const table = encodeHeaderFields(
    SendMessageRequestHeaderV2,
    toShortNames({ ...defaults, ...header }),
  )
  expect(prepared.toMap()).toEqual(table)
  expect(decodeFrame(rawFrameOf(encodeFrame(request))!).extFields).toEqual(table.set('ns', '单'))
})
