/** Goal: escapes in bytes are read as by JSON.parse. */
import { expect, test } from 'vitest'
import { escapeBytes } from '../../../net/remoting/json-escape.ts'

test.each([
  ['\\n', 2],
  ['\\u12aF', 6],
  ['\\u12a', 0],
  ['\\u12ag', 0],
  ['\\x', 0],
  ['\\', 0],
])('the escape %s has %i bytes', (text, bytes) => {
  const buffer = Buffer.from(text)
  expect(escapeBytes(buffer, 0, buffer.length)).toBe(bytes)
})
