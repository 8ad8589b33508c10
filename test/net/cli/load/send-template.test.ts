/**
 * Goal: a generated send equals one of the Java client 5.5.0, byte for byte.
 * Method: headers and bodies that a Java client put on the wire, with marks for what changes.
 */
import { expect, test } from 'vitest'
import { LoadSigner, SIGNATURE_MARK } from '../../../../net/cli/load/load-signer.ts'
import type { MixMessage } from '../../../../net/cli/load/mix/message-mix.ts'
import { createSendTemplate, type SendShape } from '../../../../net/cli/load/send-template.ts'
import { UNIQUE_KEY_CHANGING_BYTES, UniqueKeys } from '../../../../net/cli/load/unique-keys.ts'
import { rawFrameOf } from '../../raw-frame.ts'

const NOW_MS = new Date(2026, 10, 21, 4, 0, 23).getTime()
const PROPERTIES = Object.entries({
  traceparent: '00-ab-01',
  city: '杭州市',
  ext: '{"a":"b/c"}',
  tenantId: '7',
  contentType: 'application/json',
  id: '1',
  timestamp: '2',
  region: 'r',
  channel: 'c',
  userId: 'u',
})
const KEYS = 'KEYS=SO1^^^^^^^^^ K2^^^^^^^^^;'
const UNIQ_KEY = 'UNIQ_KEY=C0A8!!!!!!!!!!!!;'
const EXT = 'ext={"a":"b/c"};'

function message(propertyCount: number): MixMessage {
  const properties = new Map(PROPERTIES.slice(0, propertyCount))
  return { tag: '已支付', keyPrefixes: ['SO1', 'K2'], properties, body: Buffer.from('{"a":1}') }
}

function built(messages: MixMessage[], shape: Partial<SendShape> = {}): [string, Buffer] {
  const { frame } = createSendTemplate(
    { topic: 'CapTopic', topicIndex: 0, queueId: 2, producerGroup: 'bench_group', messages },
    { brokerName: 'vm', uniqueKeyPrefix: 'C0A8', topicDigitCount: 0, ...shape },
  )
  const { buffer, headerStart, headerEnd, bodyEnd } = rawFrameOf(frame)!
  return [buffer.toString('utf8', headerStart, headerEnd), buffer.subarray(headerEnd, bodyEnd)]
}

function withSeparators(properties: string): string {
  return properties.replaceAll('=', '\u0001').replaceAll(';', '\u0002')
}

function javaHeader(properties: string, { code = 310, sysFlag = 0 } = {}): string {
  const escaped = JSON.stringify(withSeparators(properties))
  return (
    `{"code":${code},"extFields":{"a":"bench_group","b":"CapTopic","c":"TBW102","d":"4","e":"2",` +
    `"f":"${sysFlag}","g":"~~~~~~~~~~~~~","h":"0","i":${escaped},` +
    `"j":"0","k":"false","m":"${code === 320}","n":"vm"},"flag":0,"language":"JAVA",` +
    '"opaque":1000000,"serializeTypeCurrentRPC":"JSON","version":513}'
  )
}

const THREE = `${EXT}city=杭州市;${KEYS}traceparent=00-ab-01;${UNIQ_KEY}WAIT=true;TAGS=已支付;`

test('a send can leave the queue to the broker', () => {
  const [header] = built([message(3)], { isAnyQueue: true })
  expect(header).toBe(javaHeader(THREE).replace('"e":"2"', '"e":"-1"'))
})

test('a single send', () => {
  expect(built([message(3)])).toEqual([javaHeader(THREE), Buffer.from('{"a":1}')])
})

test('more properties than the first table of a HashMap takes', () => {
  const properties =
    `${EXT}city=杭州市;channel=c;userId=u;${KEYS}traceparent=00-ab-01;tenantId=7;id=1;region=r;` +
    `${UNIQ_KEY}WAIT=true;contentType=application/json;TAGS=已支付;timestamp=2;`
  expect(built([message(10)])[0]).toBe(javaHeader(properties))
})

test('a transactional send, and a scheduled one', () => {
  const half = THREE.replace('UNIQ', 'TRAN_MSG=true;UNIQ').replace(
    'TAGS',
    'PGROUP=bench_group;TAGS',
  )
  expect(built([message(3)], { isTransactional: true })[0]).toBe(javaHeader(half, { sysFlag: 4 }))
  const delayed = THREE.replace('city', 'TIMER_DELAY_MS=60000;city')
  expect(built([message(3)], { delayMs: 60_000 })[0]).toBe(javaHeader(delayed))
})

test('a signed send', () => {
  const java = javaHeader(THREE)
    .replace('{"a":"bench', '{"AccessKey":"alice","a":"bench')
    .replace('"vm"', `"vm","Signature":"${SIGNATURE_MARK}"`)
  expect(built([message(3)], { signer: new LoadSigner('alice', 'secret') })[0]).toBe(java)
})

test('a batch', () => {
  const [header, body] = built([message(3), message(0)])
  expect(header).toBe(javaHeader(`${UNIQ_KEY}WAIT=true;`, { code: 320 }))
  const messages = [THREE, `${KEYS}${UNIQ_KEY}WAIT=true;TAGS=已支付;`].map((text) => {
    const properties = Buffer.from(withSeparators(text))
    const head = Buffer.alloc(20)
    head.writeInt32BE(29 + properties.length, 0)
    head.writeInt32BE(7, 16)
    return Buffer.concat([
      head,
      Buffer.from('{"a":1}'),
      Buffer.of(0, properties.length),
      properties,
    ])
  })
  expect(body).toEqual(Buffer.concat(messages))
})

test('a key names its host, process, time and number', () => {
  const keys = new UniqueKeys(NOW_MS)
  const target = Buffer.alloc(UNIQUE_KEY_CHANGING_BYTES)
  keys.writeNext(target, 0, NOW_MS)
  const text = keys.prefix + target.toString()
  expect(text).toMatch(/^[0-9A-F]{32}$/)
  expect(Number.parseInt(text.slice(8, 12), 16)).toBe(process.pid & 0xffff)
  const monthStartMs = new Date(2026, 10, 1).getTime()
  expect(Number.parseInt(text.slice(20, 28), 16)).toBe(NOW_MS - monthStartMs)
  expect(text.slice(28)).toBe('0000')
})

test('65,536 keys in one millisecond are all different', () => {
  const keys = new UniqueKeys(NOW_MS)
  const target = Buffer.alloc(UNIQUE_KEY_CHANGING_BYTES)
  const seen = new Set<string>()
  for (let count = 0; count < 0x1_0000; count++) {
    keys.writeNext(target, 0, NOW_MS)
    seen.add(target.toString('latin1'))
  }
  expect(seen.size).toBe(0x1_0000)
})
