import { expect, test } from 'vitest'
import { indentJson } from '../../../net/console/text/json-layout.ts'

test('lays out JSON as JSON.stringify does', () => {
  const value = { text: '订单 "[1, {}]" \\', list: [1, [], {}, [null, true]], inner: { a: -1.5 } }
  expect(indentJson(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2))
  expect(indentJson(JSON.stringify(value, null, '\t'))).toBe(JSON.stringify(value, null, 2))
})

test('keeps digits, escapes, duplicate keys and their order', () => {
  const text = '{"2":1871234567890123457,"1":[10.10,1e400],"2":"\\u8ba2"}'
  expect(indentJson(text)?.replace(/\s/g, '')).toBe(text)
})

test.each(['', '17', '{"a":', '[1] x', `${'['.repeat(99)}1${']'.repeat(99)}`])(
  'leaves text number %# as it is',
  (text) => {
    expect(indentJson(text)).toBeUndefined()
  },
)
