/**
 * Goal: responses that are built in place equal those of the command codec.
 * Method: build with random values, decode with the codec, compare; and compare with Java's fields.
 */
import { expect, test } from 'vitest'
import { decodeHeader } from '../../../net/protocol/header-table.ts'
import { PullMessageResponseHeader } from '../../../net/protocol/pull-message.ts'
import {
  buildPullResponseHead,
  PULL_RESPONSE_HEAD_BYTES_MAX,
  PullResponseValues,
} from '../../../net/protocol/pull-response-builder.ts'
import { SUCCESS_BYTES_MAX, writeSuccess } from '../../../net/protocol/success-response.ts'
import { decodeFrame } from '../../../net/remoting/command-codec.ts'
import { createResponse } from '../../../net/remoting/remoting-command.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { fixtureBytes, rawFrameOf } from '../raw-frame.ts'

const AT = 5
const FILLER = 0xee

test.each([
  ['json', 0],
  ['rocketmq', 1],
])('a pull response in %s has the fields of the one that Java wrote', (name, serializeType) => {
  const java = decodeFrame(rawFrameOf(fixtureBytes(`pull-message-response.${name}.frame`))!)
  const values = new PullResponseValues()
  const body = Buffer.from('records')
  Object.assign(values, { serializeType, opaque: 43, nextBeginOffset: 132, maxOffset: 1000 })
  values.bodyBytes = body.length
  const buffer = Buffer.alloc(PULL_RESPONSE_HEAD_BYTES_MAX + values.remark.length)
  const end = buildPullResponseHead(values, buffer, 0)
  const ours = decodeFrame(rawFrameOf(Buffer.concat([buffer.subarray(0, end), body]))!)
  expect(ours).toEqual({ ...java, language: 'OTHER' })
})

test.each([1, 2])('random pull responses are read back (seed %i)', (seed) => {
  const random = new SeededRandom(seed)
  const values = new PullResponseValues()
  const offset = (): number => random.below(2 ** 31) * random.below(2 ** 21)
  for (let round = 0; round < 1000; round += 1) {
    values.serializeType = random.below(2)
    values.code = random.pick([0, 19, 20, 21])
    values.opaque = random.below(0xffff_ffff) - 0x8000_0000
    values.remark = Buffer.from(random.pick(['FOUND', 'OFFSET_OVERFLOW_BADLY']))
    values.suggestWhichBrokerId = random.below(3)
    values.nextBeginOffset = offset()
    values.minOffset = offset()
    values.maxOffset = random.pick([-1, offset(), Number.MAX_SAFE_INTEGER])
    values.topicSysFlag = random.below(4)
    values.groupSysFlag = random.below(4)
    values.bodyBytes = random.below(50)
    const bytesMax = PULL_RESPONSE_HEAD_BYTES_MAX + values.remark.length
    const buffer = Buffer.alloc(AT + bytesMax + values.bodyBytes, FILLER)
    const end = buildPullResponseHead(values, buffer, AT)
    const why = `seed ${seed}, round ${round}`
    expect(end, why).toBeLessThanOrEqual(AT + bytesMax)
    const command = decodeFrame(rawFrameOf(buffer.subarray(AT, end + values.bodyBytes))!)
    expect(command, why).toMatchObject({
      code: values.code,
      opaque: values.opaque,
      flag: 1,
      remark: Buffer.from(values.remark).toString(),
    })
    expect(command.body.length).toBe(values.bodyBytes)
    const header = decodeHeader(PullMessageResponseHeader, command.extFields)
    const { suggestWhichBrokerId, nextBeginOffset, minOffset, maxOffset } = values
    const { topicSysFlag, groupSysFlag } = values
    expect(header, why).toMatchObject({
      suggestWhichBrokerId,
      nextBeginOffset,
      minOffset,
      maxOffset,
      topicSysFlag,
      groupSysFlag,
    })
  }
})

test.each([
  ['JSON', 0],
  ['ROCKETMQ', 1],
] as const)('a success without fields in %s is that of the codec', (serializeType, type) => {
  const buffer = Buffer.alloc(AT + SUCCESS_BYTES_MAX, FILLER)
  for (const opaque of [0, 7, 1_234_567_890, 0x7fff_ffff, -0x8000_0000]) {
    const end = writeSuccess(buffer, AT, type, opaque)
    const ours = decodeFrame(rawFrameOf(buffer.subarray(AT, end))!)
    expect(ours).toEqual(createResponse({ opaque, serializeType }, 0))
  }
})
