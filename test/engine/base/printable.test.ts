import { expect, test } from 'vitest'
import { printableLine, printableLines } from '../../../engine/base/printable.ts'

const TEXT = '订单 👩‍💻\ta\r\nb\rc\u001b]52;\u009b\u202e'

test('control characters and directional overrides are escaped, and nothing else', () => {
  expect(printableLine(TEXT)).toBe(String.raw`订单 👩‍💻\ta\r\nb\rc\u001b]52;\u009b\u202e`)
  expect(printableLines(TEXT)).toBe('订单 👩‍💻\ta\r\nb\\rc\\u001b]52;\\u009b\\u202e')
})

test('JSON keeps its meaning', () => {
  expect(JSON.parse(printableLine(JSON.stringify(TEXT)))).toBe(TEXT)
})
