/**
 * Goal: the reader returns the same properties as the codec, whatever it read before.
 * Method: messages with equal or similar names and values in random order, and damaged ones.
 */
import { expect, test } from 'vitest'
import { decodeProperties } from '../../../../engine/format/properties-codec.ts'
import { PropertyReader } from '../../../../net/client/message/property-reader.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'

const TEXTS = [
  'UNIQ_KEY\u00017F01\u0002WAIT\u0001true\u0002TAGS\u0001TagA\u0002',
  'UNIQ_KEY\u00017F02\u0002WAIT\u0001true\u0002TAGS\u0001TagAB\u0002',
  'UNIQ_KEY\u00017F02\u0002WAIT\u0001true\u0002TAGS\u0001TagA',
  'UNIQ_KEY\u00017F02\u0002WAI\u0001true\u0002TAGS\u0001Tag\u0002',
  'WAIT\u0001true\u0002UNIQ_KEY\u00017F03\u0002',
  'a\u0001\u00c3\u0002b\u0001\ud83d\ude00\u0002',
  'a\u0001\u00c3\u00a4\u0002\u00e4\u0001x\u0002',
  'b\u0001\u00e4\u0002c\u0001x',
  'b\u0001\u00e4\u0002c\u0001y',
  'b\u0001\u00e4\u0002\u0001yx',
  'a\u0001x\u0001y\u0002a\u0001z\u0002',
  'a\u0001\u0002b\u0001x\u0002',
  'a\u0002b\u0001x\u0002',
  '\u0001a\u0002b\u0001x\u0002',
  'a\u0001x\u0002b\u0001',
  'a\u0001x\u0002b',
  '\u0002\u0002',
  'traceparent\u000100-4bf92f3577b34da6\u0002城市\u0001delivery to 杭州市 by noon\u0002v\u00011',
  '',
]

test('agrees with the codec in any order, in one buffer', () => {
  const random = new SeededRandom(23)
  const texts = Array.from({ length: 3000 }, () => TEXTS[random.below(TEXTS.length)]!)
  const parts = texts.map((text) => Buffer.from(text))
  const buffer = Buffer.concat(parts)
  const reader = new PropertyReader(buffer)
  let start = 0
  for (const part of parts) {
    const end = start + part.length
    const read = [...reader.read(start, end)]
    expect(read).toEqual([...decodeProperties(buffer, start, end)])
    start = end
  }
})

test('agrees with the codec on bytes of any kind', () => {
  const random = new SeededRandom(24)
  const alphabet = Buffer.from([1, 2, 1, 2, 0x61, 0x62, 0xc3, 0xa4, 0xff, 0])
  const buffer = Buffer.from(
    Array.from({ length: 20_000 }, () => alphabet[random.below(alphabet.length)]!),
  )
  const reader = new PropertyReader(buffer)
  for (let start = 0; start < buffer.length;) {
    const end = Math.min(buffer.length, start + random.below(24))
    expect([...reader.read(start, end)]).toEqual([...decodeProperties(buffer, start, end)])
    start = end + 1
  }
})

test('finds the same tags, keys and id as the codec', () => {
  const random = new SeededRandom(26)
  const pieces = ['TAGS', 'KEYS', 'UNIQ', '_KEY', 'UNIQ_KEY', 'x', '订']
  const separators = ['\u0001', '\u0001', '\u0002', '\u0002', '']
  const draw = (texts: readonly string[]): string => texts[random.below(texts.length)]!
  for (let round = 0; round < 2000; round++) {
    const text = Array.from({ length: 8 }, () => draw(pieces) + draw(separators)).join('')
    const buffer = Buffer.from(text)
    const end = buffer.length - random.below(8)
    const all = decodeProperties(buffer, 0, end)
    const expected = { tags: all.get('TAGS'), keys: all.get('KEYS'), uniqueId: all.get('UNIQ_KEY') }
    expect(new PropertyReader(buffer).readFields(0, end)).toEqual(expected)
  }
})

test('tells apart many names that begin alike, of any length', () => {
  const random = new SeededRandom(25)
  const names = Array.from({ length: 150 }, (_, length) => 'x'.repeat(length + 1)).flatMap(
    (name) => [name, `${name}y`, `${name}yxxxx`],
  )
  for (let first = 0; first < names.length; first += 5) {
    const chosen = Array.from(
      { length: 30 },
      () => names[(first + random.below(20)) % names.length],
    )
    for (const name of chosen) {
      const buffer = Buffer.from(`${name}\u0001v\u0002`)
      const reader = new PropertyReader(buffer)
      expect([...reader.read(0, buffer.length)].join()).toBe(`${name},v`)
      expect(reader.read(0, buffer.length - 3).size).toBe(0)
    }
  }
})
