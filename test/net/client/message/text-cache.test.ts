/** Goal: the cache decodes a repeated text once, and its size is bounded. */
import { expect, test } from 'vitest'
import { dataViewOf } from '../../../../engine/base/data-view.ts'
import { TextCache } from '../../../../net/client/message/text-cache.ts'

/** Reads `texts` through a new cache, and returns those that it had to decode. */
function decodedOf(texts: readonly string[]): readonly string[] {
  const decoded: string[] = []
  const cache = new TextCache((buffer, start, end) => {
    decoded.push(buffer.toString('utf8', start, end))
    return decoded.at(-1)!
  })
  const read = texts.map((text) => {
    const buffer = Buffer.from(`<${text}>`)
    return cache.read(buffer, dataViewOf(buffer), 1, buffer.length - 1)
  })
  expect(read).toEqual(texts)
  return decoded
}

test('decodes a repeated text once', () => {
  expect(decodedOf(['a', '城市', '', 'ab', 'a', '', '城市'])).toEqual(['a', '城市', '', 'ab'])
})

test('tells apart texts that differ in one byte or in their length', () => {
  const texts = Array.from({ length: 14 }, (_, length) => '\0'.repeat(length)).flatMap((zeros) => [
    zeros,
    ...Array.from(zeros, (_, at) => `${zeros.slice(0, at)}x${zeros.slice(at + 1)}`),
  ])
  expect(decodedOf([...texts, ...texts])).toEqual(texts)
})

test('keeps no long text', () => {
  const long = 'x'.repeat(1000)
  expect(decodedOf([long, long])).toHaveLength(2)
})

test('drops old texts when there are too many', () => {
  const texts = Array.from({ length: 5000 }, (_, index) => `order-${index}`)
  expect(decodedOf([...texts, texts[0]!, texts.at(-1)!])).toEqual([...texts, texts[0]])
})
