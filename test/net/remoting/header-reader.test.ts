/**
 * Goal: the reader agrees with JSON.parse on every header that it takes, and declines the others.
 * Method: headers of every kind, and the same with each byte left out or changed.
 */
import { expect, test } from 'vitest'
import { SERIALIZE_TYPE_JSON } from '../../../net/remoting/frame-format.ts'
import { HeaderReader } from '../../../net/remoting/header-reader.ts'

const READ = [
  '{}',
  '{"code":0,"extFields":{"msgId":"7F","queueId":"3","TRACE_ON":"true"},"flag":1,"opaque":70}',
  '{"code":-1,"extFields":{},"language":"JAVA","remark":"no ünit","version":513}',
  '{"code":0,"extFields":{"a":"1","a":"2","__proto__":"b"},"extFields":{"n":12}}',
  '{"other":"a","number":-7,"serializeTypeCurrentRPC":"JSON","extFields":{"o":"ä","n":-12}}',
  '{"remark":"a \\"b\\" \\u00fc","language":null,"extFields":{"i":"a\\u0001b\\u0002","isIt":true}}',
  ' {"code" : 0 ,\n"extFields":\t{"a" : "1" , "b":false}} ',
]
const DECLINED = [
  '{"code":1.5,"flag":1e3,"version":null}',
  '{"extFields":{"list":[1,{"a":2}]}}',
  '{"extFields":{"a":null}}',
  '{"extFields":{"ö":"a"}}',
  '{"\\u0063ode":1}',
  '{"remark":"a\nb"}',
  '{"remark":"\\x41"}',
  '{"code":nil}',
  '{"code":1}}',
  '{"extFields":null}',
  '{"code":01}',
  '{"code":"1"}',
  '{"code":2147483648}',
  '{"extFields":{"n":-0}}',
  '{"opaque":12345678901234567890}',
  '[]',
  '"text"',
  '',
]
const REPLACEMENTS = ['"', '\\', '{', '}', ',', ':', '-', '0', 'x', ' ']

interface Header {
  readonly code?: number
  readonly flag?: number
  readonly opaque?: number
  readonly version?: number
  readonly language?: string
  readonly remark?: string
  readonly extFields?: Readonly<Record<string, unknown>>
}

function parsed(text: string): Header {
  return JSON.parse(text) as Header
}

/** The members of a header that count, as the parser has them. */
function known({ code = 0, flag = 0, opaque = 0, version = 0, ...header }: Header): unknown {
  const { language, remark, extFields = {} } = header
  const texts = Object.entries(extFields).map(([name, field]) => [name, String(field)])
  return {
    ...{ code, flag, opaque, version },
    language: language === undefined || language === null ? undefined : String(language),
    remark: remark === undefined || remark === null ? undefined : String(remark),
    extFields: Object.fromEntries(texts),
  }
}

/** The reader's result for a header between other bytes, in the same form. */
function read(text: string): unknown {
  const buffer = Buffer.from(`}"${text}}"1`)
  const header = new HeaderReader()
  const headerEnd = buffer.length - 3
  const serializeType = SERIALIZE_TYPE_JSON
  if (!header.read({ buffer, headerStart: 2, headerEnd, serializeType })) return undefined
  const { code, flag, language, opaque, remark, version } = header
  const extFields = Object.fromEntries(header.fields.toMap())
  return { code, flag, opaque, version, language, remark, extFields }
}

test.each(READ)('reads %s', (text) => {
  expect(read(text)).toEqual(known(parsed(text)))
})

test('tells names with the same hash apart', () => {
  const extFields = { Aa: '1', BB: '2' }
  expect(read(JSON.stringify({ extFields }))).toMatchObject({ extFields })
})

test.each(DECLINED)('declines %s', (text) => {
  expect(read(text)).toBeUndefined()
})

/** A text with each of its characters left out or replaced. */
function changesOf(text: string): readonly string[] {
  return [...text].flatMap((_, at) =>
    ['', ...REPLACEMENTS].map((to) => text.slice(0, at) + to + text.slice(at + 1)),
  )
}

test('a damaged header is read as JSON.parse reads it, or declined', () => {
  const taken = [...READ, ...DECLINED].flatMap(changesOf).filter((text) => read(text) !== undefined)
  expect(taken.length).toBeGreaterThan(100)
  expect(taken.map(read)).toEqual(taken.map((text) => known(parsed(text))))
})

test('finds a field by its name, the last one of several', () => {
  const header = new HeaderReader()
  const fields = Array.from({ length: 40 }, (_, index) => `"f${index}":"${index}"`).join(',')
  const buffer = Buffer.from(`{"extFields":{${fields},"f1":"-999999999999999","f2":"x","f3":"01"}}`)
  const serializeType = SERIALIZE_TYPE_JSON
  const headerEnd = buffer.length
  expect(header.read({ buffer, headerStart: 0, headerEnd, serializeType })).toBe(true)
  const names = ['f1', 'f39', 'f2', 'f3']
  const found = names.map((name) => header.fields.find(name))
  expect(found.map((index) => header.fields.text(index))).toEqual([
    '-999999999999999',
    '39',
    'x',
    '01',
  ])
  expect(found.map((index) => header.fields.integer(index))).toEqual([
    -999_999_999_999_999,
    39,
    NaN,
    NaN,
  ])
  expect(header.fields.find('f')).toBe(-1)
})
