/**
 * Goal: an export holds the stored messages, and an import gives the same ones.
 * Method: stores that Apache RocketMQ wrote, whose content is known message by message.
 */

import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { takeStoreLock } from '../../../engine/file/store-lock.ts'
import { verificationReport } from '../../../net/cli/inspect/verification-report.ts'
import { type ExportRequest, messagesOf } from '../../../net/cli/transfer/export-topic.ts'
import { exportedLine } from '../../../net/cli/transfer/exported-message.ts'
import { importMessages } from '../../../net/cli/transfer/import-messages.ts'
import { openStore } from '../../../workers/index.ts'
import { verifyStore } from '../../../workers/recovery/verify-store.ts'
import { runAgena } from '../../helpers/agena-process.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import type { ExpectedMessage } from '../../helpers/store-fixtures.ts'
import { unpackStoreFixture } from '../../helpers/store-fixtures.ts'

let scratch: string
beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'agena-transfer-'))
})
afterEach(() => rmSync(scratch, { recursive: true, force: true }))

function warn(sentence: string): void {
  throw new Error(`nobody need be told: ${sentence}`)
}

async function exported(directory: string, topic: string, more: Partial<ExportRequest> = {}) {
  const request = { directory, topic, queueId: undefined, from: undefined, to: undefined, ...more }
  const lines: string[] = []
  for await (const message of messagesOf(request)) lines.push(await exportedLine(message))
  return lines
}

function bodyDigest(line: string): string {
  const { body, bodyEncoding } = JSON.parse(line)
  const bytes = Buffer.from(body, bodyEncoding)
  return createHash('sha256').update(bytes).digest('hex')
}

function byQueue(left: ExpectedMessage, right: ExpectedMessage): number {
  return left.queueId - right.queueId || left.queueOffset - right.queueOffset
}

describe.each([
  'plain',
  'batch',
  'ipv6',
  'v2-long-topic',
  'deleted-head',
  'killed',
  'killed-torn',
] as const)('%s', (name) => {
  test('is exported message by message, and imported again', async () => {
    await using store = await unpackStoreFixture(name)
    const topics = new Set(store.expected.messages.map(({ topic }) => topic))
    for (const topic of topics) {
      const expected = store.expected.messages.filter((one) => one.topic === topic).sort(byQueue)
      const lines = await exported(store.directory, topic)
      expect(lines.map((line) => JSON.parse(line).msgId)).toEqual(
        expected.map(({ msgId }) => msgId),
      )
      expect(lines.map((line) => JSON.parse(line).properties)).toEqual(
        expected.map(({ properties }) => properties),
      )
      const uncompressed = expected.every(({ sysFlag }) => (sysFlag & 1) === 0)
      if (uncompressed) {
        expect(lines.map(bodyDigest)).toEqual(expected.map(({ bodySha256 }) => bodySha256))
      }
      // The library takes topics of up to 127 bytes.
      const target = Buffer.byteLength(topic) > 127 ? 'Short' : undefined
      const directory = join(scratch, String(topic.length))
      const input = Readable.from(lines.map((line) => `${line}\n`))
      expect(await importMessages(input, directory, target, { warn })).toBe(expected.length)
      const again = await exported(directory, target ?? topic)
      const contentOf = (line: string) => {
        const { queueId, properties, keys, tags, flag, body, bodyEncoding } = JSON.parse(line)
        return { queueId, properties, keys, tags, flag, body, bodyEncoding }
      }
      expect(again.map(contentOf)).toEqual(lines.map(contentOf))
    }
  })
})

test('a queue, a range of offsets and a range of times', async () => {
  await using store = await unpackStoreFixture('plain')
  const { topic, queueId } = store.expected.messages[0]!
  const all = store.expected.messages
    .filter((one) => one.topic === topic && one.queueId === queueId)
    .sort(byQueue)
  const offsets = async (more: Partial<ExportRequest>): Promise<number[]> => {
    const lines = await exported(store.directory, topic, { queueId, ...more })
    return lines.map((line) => JSON.parse(line).queueOffset)
  }
  expect(await offsets({})).toEqual(all.map(({ queueOffset }) => queueOffset))
  expect(await offsets({ from: { offset: 1 }, to: { offset: 3 } })).toEqual([1, 2])
  const middle = all[Math.floor(all.length / 2)]!
  const since = all.filter(({ storeTimestamp }) => storeTimestamp >= middle.storeTimestamp)
  expect(await offsets({ from: { timestampMs: middle.storeTimestamp } })).toEqual(
    since.map(({ queueOffset }) => queueOffset),
  )
})

test('a failed export or import is explained in one line', async () => {
  await using store = await unpackStoreFixture('plain')
  const unknown = await callAgena(['store', 'export', store.directory, 'Nowhere'])
  expect([unknown.exitCode, unknown.stdout]).toEqual([1, ''])
  expect(unknown.stderr).toMatch(/^agena: .*no topic Nowhere \(TRANSFER_TOPIC_UNKNOWN\)$/m)
  const place = await callAgena(['store', 'export', store.directory, 'T', '--from', 'soon'])
  expect(place.exitCode).toBe(2)
  const good = JSON.stringify({ topic: 'T', queueId: 1, body: 'one', properties: { KEYS: 'a b' } })
  for (const bad of ['{', '[]x', '{"topic":7}', '{"topic":"T","body":"x","properties":{"a":1}}']) {
    const words = ['store', 'import', join(scratch, 'data')]
    const { exitCode, stderr } = await callAgena(words, { input: `${good}\n${bad}\n${good}\n` })
    expect(exitCode, bad).toBe(1)
    expect(stderr, bad).toMatch(
      /^agena: line 2: .*; 1 message appended before .*TRANSFER_LINE_INVALID\)$/m,
    )
  }
  const lines = await exported(join(scratch, 'data'), 'T')
  expect(lines.map((line) => JSON.parse(line).keys)).toEqual(['a b', 'a b', 'a b', 'a b'])
})

async function imported(input: string | Buffer): Promise<readonly Record<string, unknown>[]> {
  const sentences: string[] = []
  const note = (sentence: string): void => void sentences.push(sentence)
  const data = mkdtempSync(join(scratch, 'data-'))
  await importMessages(Readable.from([input]), data, undefined, { warn: note })
  const lines = await exported(data, 'T')
  return [...lines.map((line) => JSON.parse(line)), ...sentences.map((told) => ({ told }))]
}

test("a consumer's output can be imported too, text or not", async () => {
  const common = { topic: 'T', brokerName: 'a', queueId: 0, keys: ['k1', 'k2'], properties: {} }
  const lines = [
    { ...common, body: 'one' },
    { ...common, bodyBase64: 'twAB', keys: [] },
  ]
  const input = lines.map((line) => JSON.stringify(line)).join('\n')
  const [first, second] = await imported(input)
  expect(first).toMatchObject({ keys: 'k1 k2', body: 'one' })
  expect(second).toMatchObject({ bodyEncoding: 'base64', body: 'twAB' })
  expect(second?.['keys']).toBeUndefined()
})

test.each([
  ['with a mark', '\ufeff{"topic":"T","body":"é\u2028"}\r\n\r\n{"topic":"T","body":"two"}'],
  [
    'in UTF-16',
    Buffer.from('\ufeff{"topic":"T","body":"é\u2028"}\r\n{"topic":"T","body":"two"}', 'utf16le'),
  ],
  ['with old line ends', '{"topic":"T","body":"é\u2028"}\r{"topic":"T","body":"two"}\r'],
])('lines %s are read', async (_, input) => {
  const bodies = (await imported(input)).map(({ body }) => body)
  expect(bodies).toEqual(['é\u2028', 'two'])
})

test('a character in two escapes is whole', async () => {
  const line = '{"topic":"T","body":"\\ud83d\\ude00"}'
  expect(await imported(line)).toMatchObject([{ body: '😀' }])
})

test('null members count as absent, and numbers may be texts', async () => {
  const line = '{"topic":"T","body":"x","queueId":"2","tags":null,"keys":null,"properties":null,}'
  expect(await imported(line)).toMatchObject([{ queueId: 2, properties: {} }])
})

test('an interrupted import keeps the messages it has read, and says how many', async () => {
  const input = new PassThrough()
  const line = '{"topic":"T","body":"x"}\n'
  input.write(`${line}\n${line}${line.replace('}', ',"own":1}')}`)
  const stop = new AbortController()
  const data = join(scratch, 'data')
  const options = { signal: stop.signal, warn: () => setImmediate(() => stop.abort()) }
  await expect(importMessages(input, data, undefined, options)).rejects.toMatchObject({
    code: 'TRANSFER_INTERRUPTED',
    message: 'interrupted: 3 messages appended, up to line 4',
  })
  expect(await exported(data, 'T')).toHaveLength(3)
})

test('an unknown member is reported once', async () => {
  const line = '{"topic":"T","body":"x","customer":"Ada"}\n'
  const told = 'line 1: customer is left out: what is your own goes into properties'
  expect((await imported(line + line)).slice(2)).toEqual([{ told }])
})

test.each([
  ['{"topic":"T","body":"x","tag":"blue"}', 'there is no member tag: did you mean tags?'],
  ['{"topic":" T ","body":"x"}', 'the topic  T  holds characters outside of a-z A-Z 0-9 _ - | %'],
  ['[', "a message must stand on one line, not in a list (jq -c '.[]' makes lines of one)"],
  ['{"topic":"T","body":"x","flag":NaN}', 'no value at character 32, but NaN}'],
  ['{"topic":"T","body":"x","queueId":-1}', 'queueId is -1, but must be a whole number from 0 to '],
  ['{"topic":"T","body":"=x","bodyEncoding":"base64"}', 'the body is no base64'],
  ['{"topic":"T","body":"x","properties":{"a":"\\u0002"}}', 'the reserved character U+0002'],
  [Buffer.from('{"topic":"T","body":"caf\xe9"}', 'latin1'), 'it is not in UTF-8'],
  ['{"topic":"T","body":"cut: \\ud83d"}', 'it has half of a character'],
  ['{"topic":"T","body":"x","properties":{"a":"\\ude00"}}', 'it has half of a character'],
])('%s is refused with its line', async (line, why) => {
  const input = Buffer.concat([Buffer.from('{"topic":"T","body":"x"}\n\r\n'), Buffer.from(line)])
  const refusal = expect.objectContaining({ code: 'TRANSFER_LINE_INVALID' })
  await expect(imported(input)).rejects.toEqual(refusal)
  await expect(imported(input)).rejects.toThrow(/^line 3: /)
  await expect(imported(input)).rejects.toThrow(why)
  await expect(imported(input)).rejects.toThrow('; 1 message appended before it')
})

test('a store that Java wrote takes imported messages, in files of its own sizes', async () => {
  await using store = await unpackStoreFixture('plain')
  const { topic } = store.expected.messages[0]!
  const lines = await exported(store.directory, topic)
  const input = Readable.from(lines.map((line) => `${line}\n`))
  expect(await importMessages(input, store.directory, 'Copy', { warn })).toBe(lines.length)
  expect((await exported(store.directory, 'Copy')).map(bodyDigest)).toEqual(lines.map(bodyDigest))
  expect(await exported(store.directory, topic)).toEqual(lines)
  const verification = await verifyStore(store.directory, { all: true })
  const report = verificationReport(store.directory, verification)
  expect(report).toMatchObject({ isDamaged: false, isIndexVerified: true })
  const count = store.expected.messages.length + lines.length
  expect(report.recordCount).toBe(count)
})

test('nothing is imported into a store that is in use, or whose files tell no sizes', async () => {
  await using store = await unpackStoreFixture('plain')
  const line = '{"topic":"T","body":"aGVsbG8=","bodyEncoding":"base64","keys":"k"}\n'
  const words = ['store', 'import', store.directory]
  const lock = takeStoreLock(nodeFileSystem(), join(store.directory, 'lock'))
  const locked = await runAgena(words, { input: line })
  expect([locked.exitCode, locked.stdout]).toEqual([1, ''])
  expect(locked.stderr).toMatch(
    /^agena: this store is already open, in this or another process: .* \(STORE_LOCKED\)$/m,
  )
  lock.release()
  expect((await callAgena(words, { input: line })).stdout).toBe('1 message appended\n')
  const [printed] = await exported(store.directory, 'T')
  expect(JSON.parse(printed!)).toMatchObject({ bodyEncoding: 'utf8', body: 'hello', keys: 'k' })
  appendFileSync(join(store.directory, 'index', '20990101000000000'), 'short')
  for (const name of readdirSync(join(store.directory, 'index'))) {
    appendFileSync(join(store.directory, 'index', name), 'longer')
  }
  const { exitCode, stderr } = await runAgena(words, { input: line })
  expect(exitCode).toBe(1)
  expect(stderr).toMatch(/^agena: the length of the files in .*index does not tell .*INVALID\)$/m)
})

test('the export ends when its reader closes the pipe', async () => {
  await using store = await unpackStoreFixture('plain')
  const { topic } = store.expected.messages[0]!
  const main = fileURLToPath(new URL('../../../net/cli/main.js', import.meta.url))
  const script = 'set -o pipefail; "$0" "$1" store export "$2" "$3" | head -n 1; echo $?'
  const words = [process.execPath, main, store.directory, topic]
  const { stdout, stderr } = spawnSync('bash', ['-c', script, ...words], { encoding: 'utf8' })
  expect(stderr).toBe('')
  expect(stdout).toMatch(/^\{"topic":.*\}\n0\n$/)
})

test('the command prints the messages that the broker then serves', async () => {
  await using store = await unpackStoreFixture('plain')
  const { topic } = store.expected.messages[0]!
  const printed = await callAgena(['store', 'export', store.directory, topic])
  expect(printed.stderr).toBe('')
  const data = join(scratch, 'data')
  const taken = await runAgena(['store', 'import', data, '--topic', 'Copy'], {
    input: printed.stdout,
  })
  expect(taken.stdout).toBe(`${printed.stdout.trim().split('\n').length} messages appended\n`)
  const again = await callAgena(['store', 'export', data, 'Copy'])
  expect(again.stdout.split('\n').length).toBe(printed.stdout.split('\n').length)
})

test('the commands work on a store with streams, and an import continues them', async () => {
  const [root, copy] = [join(scratch, 'streams'), join(scratch, 'copy')]
  const name = { topic: 'Bank', stream: '账户/7' }
  {
    await using store = await openStore(root, { size: 'small' })
    await store.appendBatch(['one', 'two'].map((body) => ({ ...name, body })))
  }
  const lines = await exported(root, 'Bank')
  expect(JSON.parse(lines[1]!)).toMatchObject({ ...name, streamOffset: 1 })
  expect(lines.join()).not.toContain('INNER_MULTI')
  await importMessages(Readable.from([Buffer.from(lines.join('\n'))]), root, undefined, { warn })
  for (const words of [
    ['inspect', root],
    ['verify', root],
    ['repair', root],
    ['backup', root, copy],
  ]) {
    expect(await callAgena(['store', ...words])).toMatchObject({ exitCode: 0 })
  }
  await using store = await openStore(copy, { size: 'small' })
  const found: string[] = []
  for await (const { streamOffset, body } of store.scan(name))
    found.push(`${streamOffset} ${body.toString()}`)
  expect(found).toEqual(['0 one', '1 two', '2 one', '3 two'])
})

test.each(['orders.v1', '订单 1'])(
  "the library's topic %s goes into any store but a broker's",
  async (topic) => {
    const [source, target] = [join(scratch, 'source'), join(scratch, 'target')]
    await using store = await openStore(source, { size: 'small' })
    await store.append({ topic, body: 'one' })
    const input = (await exported(source, topic)).join('\n')
    const runImport = () => callAgena(['store', 'import', target], { input })
    expect([(await runImport()).stderr, (await runImport()).stderr]).toEqual(['', ''])
    expect(await exported(target, topic)).toHaveLength(2)
    mkdirSync(join(target, 'config'))
    expect((await runImport()).stderr).toContain('--topic gives another one')
  },
)

// The length of the first file also fits four entries per slot, and that of the second does not.
test.each([2_500, 333])(
  'verify and import know an index of 100 slots and %i entries',
  async (indexEntryCount) => {
    const store = await openStore(scratch, { size: 'small', indexSlotCount: 100, indexEntryCount })
    await store.append({ topic: 'T', body: 'one', keys: ['key'] })
    await store.close()
    const names = readdirSync(join(scratch, 'index'))
    const input = '{"topic":"T","body":"two","keys":"key"}'
    expect((await callAgena(['store', 'import', scratch], { input })).stderr).toBe('')
    expect(readdirSync(join(scratch, 'index'))).toEqual(names)
    const report = verificationReport(scratch, await verifyStore(scratch, { all: true }))
    expect(report).toMatchObject({ isIndexVerified: true, isDamaged: false })
  },
)
