/**
 * Tests the generators of the manual's reference pages with small tables, and compares the request
 * codes with the answers of a broker and a name server. `npm run check` compares the pages with the
 * code.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { BROKER_ROWS } from '../../net/broker/options/broker-rows.ts'
import { NAME_SERVER_ROWS } from '../../net/namesrv/name-server-rows.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { ResponseCode } from '../../net/protocol/response-code.ts'
import { createRequest } from '../../net/remoting/remoting-command.ts'
import { markdownTable } from '../../scripts/markdown-table.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { codesByServer } from '../../scripts/reference-pages/answered-codes.ts'
import { readExports, readRows } from '../../scripts/reference-pages/exported-docs.ts'
import { differingDefaults } from '../../scripts/reference-pages/migration-page.ts'
import { settingSentence, settingValue } from '../../scripts/reference-pages/setting-text.ts'
import { RunningStandalone } from '../helpers/running-standalone.ts'

const TIMEOUT_MS = 10_000

test('servers refuse the request codes that the page calls unanswered', async () => {
  await using running = await RunningStandalone.start()
  const { client, server } = running
  const answered = await codesByServer()
  const servers = [
    ['broker', server.brokerAddress],
    ['name server', server.nameServerAddress],
  ] as const
  for (const [name, address] of servers) {
    const codes = answered.get(name)
    expect(codes?.size).toBeGreaterThan(20)
    const unanswered = Object.values(RequestCode).filter((code) => codes?.has(code) === false)
    expect(unanswered.length).toBeGreaterThan(20)
    const answers = unanswered.map((code) => {
      return client.invoke(address, createRequest(code, {}), TIMEOUT_MS)
    })
    for (const { code } of await Promise.all(answers)) {
      expect(code).toBe(ResponseCode.REQUEST_CODE_NOT_SUPPORTED)
    }
  }
})

test('finds the request codes that clients answer', async () => {
  const codes = (await codesByServer()).get('client')
  expect(codes).toContain(RequestCode.NOTIFY_CONSUMER_IDS_CHANGED)
  expect(codes).toContain(RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT)
  expect(codes).not.toContain(RequestCode.SEND_MESSAGE)
})

test("rewrites an option's comment for the setting and its unit", () => {
  const keys = new Map([['idleMs', 'serverChannelMaxIdleTimeSeconds']])
  const setting = { key: 'fileReservedTime', expected: 'a time in hours from 0 to 9' }
  const sentence = (comment: string) => settingSentence(comment, setting, keys)
  expect(sentence('Kept for so long, in milliseconds (`fileReservedTime`).')).toBe(
    'Kept for so long, in hours.',
  )
  expect(sentence('As `idleMs` (`fileReservedTime`, 48 in RocketMQ), or `other`.')).toBe(
    'As `serverChannelMaxIdleTimeSeconds` (48 in RocketMQ), or `other`.',
  )
  const textOf = (value: string) => (value === 'sync' ? 'SYNC_FLUSH' : value)
  expect(settingSentence('`sync` or not', { key: 'k', expected: '', textOf }, keys)).toBe(
    '`SYNC_FLUSH` or not',
  )
})

test.each([
  ['', 'text', 'none'],
  ['134217728', 'sendBytesWaitingMax', '`134217728` (128 MiB)'],
  ['6000000', 'consumeQueueFileBytes', '`6000000`'],
  ['604800000', 'scrubIntervalMs', '`604800000` (7 d)'],
  ['0', 'scrubBytesPerSecond', '`0`'],
  ['1048576', 'indexSlotCount', '`1048576`'],
])('shows the value "%s" of %s as %s', (text, option, shown) => {
  expect(settingValue(text, option)).toBe(shown)
})

test('reads the comment of an option apart from its default', () => {
  const exports = readExports('engine/store/store-options.ts', ['engine/store'])
  const options = exports.get('StoreOptions')?.members
  expect(options?.find(({ name }) => name === 'indexSlotCount')).toMatchObject({
    text: 'Hash slots of an index file.',
    defaultText: '5_000_000 (RocketMQ `maxHashSlotNum`)',
  })
})

test('reads exports with their types, defaults, errors and union members', () => {
  const exports = readExports('net/client/index.ts', ['net/client', 'engine/base'])
  const memberOf = (owner: string, member: string) =>
    exports.get(owner)?.members.find(({ name }) => name === member)
  expect(memberOf('ProducerOptions', 'sendTimeoutMs')).toMatchObject({
    signature: 'number',
    defaultText: '3000 (RocketMQ `sendMsgTimeout`)',
    isOptional: true,
  })
  expect(memberOf('Producer', 'searchOffset')).toMatchObject({
    signature: 'searchOffset(queue: MessageQueue, timestampMs: number): Promise<number>',
    throwsText: 'as any request',
    isMethod: true,
  })
  expect(memberOf('ClientErrorCode', 'CLIENT_CLOSED')?.text).toMatch(/closed or closing\. Start/)
  expect(memberOf('Producer', 'drain')).toBeUndefined()
  expect(exports.get('RequestOptions')?.baseType).toBe('SendOptions')
  expect(exports.get('ConsumeMode')?.type).toBe("'concurrently' | 'orderly'")
})

test('reads the description and the heading of a row', () => {
  const rows = readRows('net/broker/options/broker-rows.ts', 'BROKER_ROWS')
  expect(rows.get('brokerIP2')).toMatchObject({
    heading: 'Names and addresses',
    text: 'Address under which replicas reach the broker.',
    defaultText: 'as of `brokerIP1`',
  })
  expect(rows.get('traceOn')).toMatchObject({ heading: 'Traces', defaultText: '' })
})

test('the declarations of the options describe every setting', () => {
  const declared = (path: string) => readFileSync(join(packageRoot, 'dist', path), 'utf8')
  const tables = [
    [declared('net/broker/options/described-options.d.ts'), BROKER_ROWS],
    [declared('net/namesrv/described-options.d.ts'), NAME_SERVER_ROWS],
  ] as const
  for (const [text, rows] of tables) {
    const described = text.matchAll(/\/\*\* \S.+\s+\* +@default .+ \*\/\s+readonly (\w+)\?/g)
    expect([...described].map(([, name]) => name)).toEqual(Object.keys(rows))
  }
  expect(tables[1][0]).toMatch(/Port to listen on, 0 for a free one\.\s+\* +@default 9876 /)
})

test('lists the settings of both products whose defaults differ', () => {
  const values = { same: '1', other: '2', own: '3', unset: null, derived: null }
  const settings = Object.entries(values).map(([key, value]) => {
    return { key, option: key, value, defaultText: value ?? 'it depends' }
  })
  const defaults = { same: '1', other: '9', unset: null, derived: '1', theirs: '4' }
  expect(differingDefaults(settings, defaults)).toEqual([
    ['`other`', '2', '`9`'],
    ['`derived`', 'it depends', '`1`'],
  ])
})

test('a long cell does not widen the other rows of a table', () => {
  const long = 'long '.repeat(20)
  const rows = [
    ['a', 'short'],
    ['other', long],
  ]
  expect(markdownTable(['key', 'meaning'], rows)).toBe(`| key   | meaning |
| ----- | ------- |
| a     | short   |
| other | ${long} |`)
})
