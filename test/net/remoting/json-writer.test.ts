/** Goal: the writer produces the bytes of `JSON.stringify`, for any text and any size. */
import { expect, test } from 'vitest'
import { JsonWriter } from '../../../net/remoting/json-writer.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const json = new JsonWriter()

/** Writes a list of an integer and texts, and returns its bytes in hexadecimal. */
function written(integer: number, texts: readonly string[]): string {
  json.reset()
  json.bytes(Buffer.from('['))
  json.integer(integer)
  for (const text of texts) {
    json.raw(',')
    json.text(text)
  }
  json.byte(0x5d)
  return json.written().toString('hex')
}

function expected(integer: number, texts: readonly string[]): string {
  return Buffer.from(JSON.stringify([integer, ...texts])).toString('hex')
}

test('writes every UTF-16 unit', () => {
  const texts = Array.from({ length: 0x1_0000 }, (_, code) => `a${String.fromCharCode(code)}b`)
  expect(written(0, texts)).toBe(expected(0, texts))
})

test('writes random texts, also beyond the size of its buffer and after it', () => {
  const random = new SeededRandom(26)
  const parts = ['', 'a', '\u0001', '"\\\n', 'ü', '已发货', '🎁', '\ud83d', '\ude00']
  for (let round = 0; round < 200; round += 1) {
    const part = (): string => random.pick(parts).repeat(random.pick([1, 1, 7, 2000]))
    const texts = Array.from({ length: random.below(4) }, () => part() + part())
    const integer = random.below(0xffff_ffff) - 0x8000_0000
    expect(written(integer, texts)).toBe(expected(integer, texts))
  }
})
