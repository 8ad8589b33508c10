/**
 * Goal: the frames of a load are valid requests with new keys and right signatures.
 * Method: the generic codec reads them, and the broker's plain check verifies the signatures.
 */
import { expect, test } from 'vitest'
import { createBatchMessageView, readBatchMessage } from '../../../../engine/format/batch-format.ts'
import {
  decodeProperties,
  propertiesFromString,
} from '../../../../engine/format/properties-codec.ts'
import { CommitFrames } from '../../../../net/cli/load/commit-frames.ts'
import { pullFrames } from '../../../../net/cli/load/consumer-frames.ts'
import { LoadOutput } from '../../../../net/cli/load/load-output.ts'
import { LoadSigner } from '../../../../net/cli/load/load-signer.ts'
import { toMachineMs } from '../../../../net/cli/load/machine-clock.ts'
import { realisticMix } from '../../../../net/cli/load/mix/message-mix.ts'
import { topicsOf } from '../../../../net/cli/load/mix/mix-options.ts'
import { LoadKeys, SendPool, type SendPoolShape } from '../../../../net/cli/load/send-pool.ts'
import { TopicNames } from '../../../../net/cli/load/topic-names.ts'
import { isSignedWith } from '../../../../net/protocol/request-signature.ts'
import { decodeFrame } from '../../../../net/remoting/command-codec.ts'
import { FrameSplitter, type RawFrame } from '../../../../net/remoting/frame-splitter.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { rotating } from '../../../helpers/rotation.ts'
import { headerFrameOf } from './fake-broker.ts'

const NOW_MS = 1_790_000_000_000
const OFFSET_ID = '7F00000100002A9F000000010001C8F2'
const SECRET = 'alice-密码'
const signer = new LoadSigner('alice', SECRET)

function commandsIn(bytes: Buffer): RemotingCommand[] {
  const commands: RemotingCommand[] = []
  const onFrame = (frame: RawFrame): boolean => commands.push(decodeFrame(frame)) > 0
  new FrameSplitter({ onFrame }, 2 ** 24).feed(bytes, bytes.length)
  return commands
}

function poolOf(shape: Partial<SendPoolShape>): SendPool {
  const usual = { mix: realisticMix(128), topics: topicsOf({ mix: 'realistic' }), queueCount: 4 }
  return new SendPool({ ...usual, brokerName: 'bench-a', ...shape }, new LoadKeys(NOW_MS))
}

function sends(count: number, shape: Partial<SendPoolShape> = {}): RemotingCommand[] {
  const pool = poolOf(shape)
  const output = new LoadOutput()
  for (let index = 0; index < count; index++) pool.write(output, 1_000_000 + index, NOW_MS, index)
  return commandsIn(output.collected())
}

function propertiesOf({ extFields }: RemotingCommand): Map<string, string> {
  return propertiesFromString(extFields.get('i') ?? '')
}

function messagesOfBatch({ body }: RemotingCommand): [Map<string, string>, Buffer][] {
  const messages: [Map<string, string>, Buffer][] = []
  const view = createBatchMessageView()
  for (let at = 0; readBatchMessage(body, at, body.length, view); at += view.totalBytes) {
    const properties = decodeProperties(body, view.propertiesStart, view.propertiesEnd)
    messages.push([properties, body.subarray(view.bodyStart, view.bodyEnd)])
  }
  return messages
}

function expectDistinctKeys(messages: readonly Map<string, string>[]): void {
  const keys = messages.flatMap((properties) => properties.get('KEYS')?.split(' ') ?? [])
  expect(keys.length).toBeGreaterThan(0.9 * messages.length)
  expect(keys.filter((key) => !/\d{9}$/.test(key))).toEqual([])
  expect(new Set(keys).size).toBe(keys.length)
  const uniqueKeys = messages.map((properties) => properties.get('UNIQ_KEY') ?? '')
  expect(uniqueKeys.filter((key) => !/^[0-9A-F]{32}$/.test(key))).toEqual([])
  expect(new Set(uniqueKeys).size).toBe(messages.length)
}

test('keys are new also when the pool starts again, and every queue of every topic is used', () => {
  const commands = sends(9000)
  expect(commands.at(-1)?.opaque).toBe(1_008_999)
  expect(new Set(commands.map(({ extFields }) => extFields.get('g')))).toEqual(
    new Set([`${NOW_MS}`]),
  )
  expectDistinctKeys(commands.map(propertiesOf))
  const queues = commands.map(({ extFields }) => `${extFields.get('b')} ${extFields.get('e')}`)
  expect(new Set(queues).size).toBe(4 * 4)
})

test('a signed send has all values that changed in its signature', () => {
  let dueMs = NOW_MS
  const nextDueMs = (): number => dueMs++
  const topics = new TopicNames('Prüfung', 101)
  const commands = sends(300, { signer, nextDueMs, topics, isBodyStamped: true })
  expect(commands.filter((command) => isSignedWith(command, SECRET))).toHaveLength(300)
  expect(new Set(commands.map(({ extFields }) => extFields.get('b')))).toEqual(new Set(topics))
  expect(propertiesOf(commands[7]!).get('TIMER_DELIVER_MS')).toBe(String(NOW_MS + 7))
  expect(commands[7]?.body.readDoubleBE(0)).toBe(toMachineMs(7))
})

test('each message of a signed batch has its keys and its time', () => {
  const secret = 'longer than a block of SHA-1 '.repeat(3)
  const shape = { mix: realisticMix(128, 32), signer: new LoadSigner('bob', secret) }
  const commands = sends(200, { ...shape, isBodyStamped: true })
  expect(commands.filter((command) => isSignedWith(command, secret))).toHaveLength(200)
  const messages = commands.flatMap(messagesOfBatch)
  expect(messages).toHaveLength(200 * 32)
  expectDistinctKeys(messages.map(([properties]) => properties))
  expect(messages.at(-1)?.[1].readDoubleBE(0)).toBe(toMachineMs(199))
})

test.each(rotating([1, 3]))(
  'a payload that looks like marks stays as it is, %i in a request',
  (batch) => {
    const payload = Buffer.from(
      ['!', '^', '~', '?', '"opaque":1000000'].map((mark) => mark.repeat(30)).join(''),
    )
    const [command] = sends(1, { mix: { ...realisticMix(payload.length, batch), payload }, signer })
    const bodies = batch === 1 ? [command!.body] : messagesOfBatch(command!).map(([, body]) => body)
    expect(bodies).toEqual(Array(batch).fill(payload))
    expect(isSignedWith(command!, SECRET)).toBe(true)
  },
)

test.each(rotating([1, 32]))(
  'the fixed mix has the mean request size of the realistic one, batch %i',
  (batch) => {
    const mix = realisticMix(128, batch)
    const fixed = { mix: { ...mix, name: 'fixed' }, topics: topicsOf({ mix: 'fixed' }) } as const
    const differenceBytes = poolOf(fixed).meanRequestBytes - poolOf({ mix }).meanRequestBytes
    expect(Math.abs(differenceBytes) / batch).toBeLessThan(2)
    const commands = sends(100, fixed)
    const texts = commands.map(({ extFields, body }) => [...extFields.values(), body].join(''))
    if (batch === 1) expect(Buffer.byteLength(texts.join(''))).toBe(100 * texts[0]!.length)
  },
)

test.each([
  `{"code":0,"extFields":{"msgId":"${OFFSET_ID}","queueOffset":"117","transactionId":"AB"}}`,
  `{"extFields":{"transactionId": "AB", "queueOffset": 117, "msgId": "${OFFSET_ID}"}}`,
])('a commit locates the half message of the response %s', (text) => {
  const commits = new CommitFrames({ brokerName: '代理', topics: new TopicNames('T', 12), signer })
  const output = new LoadOutput()
  const response = headerFrameOf(text)
  for (const topic of [3, 11]) commits.write(output, `group-${topic}`, topic, response)
  const [, commit] = commandsIn(output.collected())
  expect(commit).toMatchObject({ code: 37, flag: 2, opaque: 1_000_002 })
  expect(Object.fromEntries(commit!.extFields)).toMatchObject({
    topic: 'T-11',
    producerGroup: 'group-11',
    bname: '代理',
    commitLogOffset: String(0x1_0001_c8f2),
    tranStateTableOffset: '117',
    msgId: 'AB',
    transactionId: 'AB',
    commitOrRollback: '8',
  })
  expect([...commit!.extFields.keys()].join(' '), 'in the order of the Java client').toBe(
    'producerGroup transactionId commitLogOffset msgId AccessKey bname topic commitOrRollback ' +
      'tranStateTableOffset fromTransactionCheck Signature',
  )
  expect(isSignedWith(commit!, SECRET)).toBe(true)
  expect(() => commits.write(output, 'g', 0, headerFrameOf(text.slice(0, 28)))).toThrow(
    /does not locate/,
  )
})

test('commits have offsets of any width, also from a broker with marks in its name', () => {
  const commits = new CommitFrames({ brokerName: 'a^!', topics: new TopicNames('T'), signer })
  const output = new LoadOutput()
  const offsets = [0, 999, 1000, 2 ** 40, 0]
  for (const offset of offsets) {
    const msgId = offset.toString(16).padStart(32, '0')
    const fields = { msgId, queueOffset: offset, transactionId: 'AB' }
    commits.write(output, 'group', 0, headerFrameOf(JSON.stringify(fields)))
  }
  const commands = commandsIn(output.collected())
  for (const name of ['commitLogOffset', 'tranStateTableOffset']) {
    expect(commands.map(({ extFields }) => extFields.get(name))).toEqual(offsets.map(String))
  }
  expect(commands.every((command) => isSignedWith(command, SECRET))).toBe(true)
  expect(commands.every(({ extFields }) => extFields.get('bname') === 'a^!')).toBe(true)
})

test('a pull is signed with its offset', () => {
  const reading = { consumerGroup: 'g', messageCountMax: 32, signer }
  const frames = pullFrames(reading, { topic: 'T', brokerName: 'b' }, 1)
  for (const offset of [0, 7, 12_345, 54_321]) {
    const output = new LoadOutput()
    frames.write(output, 1_000_005, offset)
    const [pull] = commandsIn(output.collected())
    expect(pull?.extFields.get('queueOffset')).toBe(String(offset))
    expect(isSignedWith(pull!, SECRET)).toBe(true)
  }
})

test('frames that a socket has not sent yet are not overwritten', () => {
  const output = new LoadOutput()
  const queued: Uint8Array[] = []
  const socket = {
    writableLength: 1,
    write: (bytes: Uint8Array | string) => queued.push(bytes as Buffer) > 0,
  }
  for (let round = 0; round < 20; round++) {
    const at = output.reserve(1000)
    output.buffer.fill(round, at, at + 1000)
    output.flush(socket)
  }
  expect(queued).toEqual(Array.from({ length: 20 }, (_, round) => Buffer.alloc(1000, round)))
  socket.writableLength = 0
  expect(output.reserve(1000)).toBe(0)
})
