/** Goal: the texts of POP consumption are those of Java's ExtraInfoUtil and BitSet. */
import { describe, expect, test } from 'vitest'
import { AckScanner } from '../../../../net/protocol/pop/ack-scanner.ts'
import { decodeAckBits, encodeAckBits } from '../../../../net/protocol/pop/batch-ack.ts'
import { decodeExtraInfo, encodeExtraInfo } from '../../../../net/protocol/pop/extra-info.ts'
import { decodeOffsetInfo, encodeOffsetInfo } from '../../../../net/protocol/pop/offset-info.ts'
import { poppedTopicOf } from '../../../../net/protocol/pop/retry-topics.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { encodeFrame } from '../../../../net/remoting/command-codec.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import { rawFrameOf } from '../../raw-frame.ts'

test('a receipt has eight parts, and a proxy may add more', () => {
  const text = '4 1797611230616 60000 999 2 broker-a 3 7'
  const info = decodeExtraInfo(`${text} 2642`)
  expect(info).toMatchObject({ startOffset: 4, retryKind: 2, queueId: 3, queueOffset: 7 })
  expect(encodeExtraInfo(info)).toBe(text)
  expect(() => decodeExtraInfo('4 1 6 0 3 b 3 7')).toThrow('<extraInfo> has a kind of topic')
})

test('offsets and attempts are listed by kind of topic and queue', () => {
  const queues = [
    { retryKind: 0, queueId: 2, startOffset: 5, queueOffsets: [5, 9], orderCounts: [3, 0] },
    { retryKind: 1, queueId: 2, startOffset: 0, queueOffsets: [0], orderCounts: [0] },
  ] as const
  const info = {
    startOffsetInfo: '0 2 5;1 2 0',
    msgOffsetInfo: '0 2 5,9;1 2 0',
    orderCountInfo: '0 qo2%5 3;0 2 0;1 2 0',
  }
  expect(encodeOffsetInfo(queues)).toEqual(info)
  expect(decodeOffsetInfo(info)).toEqual(queues)
  expect(() => decodeOffsetInfo({ msgOffsetInfo: '0 2' })).toThrow('three parts')
})

test('the bits of a batch count from the lowest', () => {
  expect(Buffer.from(encodeAckBits(100, [100, 107, 117]), 'base64')).toEqual(Buffer.of(0x81, 0, 2))
  expect([...decodeAckBits(100, 'gQAC')]).toEqual([100, 107, 117])
})

test.each([
  ['%RETRY%a_b_c', 'b_c'],
  ['%RETRY%a+b_c', 'b_c'],
  ['%RETRY%a_b+c', undefined],
  ['%RETRY%a', undefined],
  ['%RETRY%a_', undefined],
  ['a_b', undefined],
])('for group a, %s holds the retries of %s', (storedTopic, topic) => {
  expect(poppedTopicOf(storedTopic, 'a')).toBe(topic)
})

describe('the scanner of acks', () => {
  const scanner = new AckScanner()
  const usual = { consumerGroup: 'billing', topic: 'Orders', queueId: 3, offset: 2 ** 40 }
  const extraInfo = '4 1797611230616 60000 1 0 broker-a 3 7'
  const scans = (fields: Fields) => {
    const request = requestOf(RequestCode.ACK_MESSAGE, fields)
    return scanner.scan(rawFrameOf(encodeFrame({ ...request, opaque: 9 }))!)
  }

  test.each(['Orders', 'Orderz', '%RETRY%billing+Orders'])('reads topic %s', (topic) => {
    expect(scans({ bname: 'broker-a', ...usual, topic, extraInfo })).toBe(true)
    expect(scanner).toMatchObject({ ...usual, topic, opaque: 9, popTimeMs: 1_797_611_230_616 })
  })

  test('reads the lite topic of each request', () => {
    const named = [{ liteTopic: 'ann' }, {}, { liteTopic: 'bo' }].map((more) => {
      return scans({ ...usual, extraInfo, ...more }) && scanner.liteTopic
    })
    expect(named).toEqual(['ann', '', 'bo'])
  })

  test('reads each receipt, whatever it shares with the one before', () => {
    const ends = [
      '5 6 1 0 b 3 7',
      '5 6 1 0 b 3 18',
      '5 6 1 0 b 3 ',
      '8 6 1 0 b 3 7',
      '8 6 1 3 b 3 7',
    ]
    const popTimes = [...ends, ends.at(-1)].map((end) => {
      return scans({ ...usual, extraInfo: `4 ${end}` }) && scanner.popTimeMs
    })
    expect(popTimes).toEqual([5, 5, false, 8, false, false])
  })

  test.each([{}, { extraInfo: '4 5' }, { extraInfo, topic: '订单' }, { extraInfo, offset: '1e3' }])(
    'leaves %j to the command codec',
    (fields) => {
      expect(scans({ ...usual, ...fields })).toBe(false)
    },
  )
})
