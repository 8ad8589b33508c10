import { expect, test } from 'vitest'
import { wordsIn } from '../../../net/console/text/line-words.ts'

test.each([
  ['failed key=order-17, retrying', 'order-17'],
  ['{"keys":["a,b"]} for a,b', 'a,b'],
  ['cannot bill order:17.', 'order:17'],
  ['key:order:17 failed', 'order:17'],
  ['订单order-17支付失败', 'order-17'],
  ['键：订单-17，失败', '订单-17'],
  ['user ann@example.com: unknown', 'ann@example.com'],
])('%s has the word %s', (line, word) => {
  expect(wordsIn(line)).toContain(word)
})

test('ids come first, also those of gRPC clients, and times last', () => {
  const [trace, id] = ['a'.repeat(32), '01'.repeat(17)]
  const words = wordsIn(`2030-01-31 failed trace_${trace} ${id}`)
  expect([words[0], words[1], words.at(-1)]).toEqual([trace, id, '2030-01-31'])
})

test('a key without digits comes before the words of its sentence', () => {
  expect(wordsIn('could not ship, sorry: order north-east')[0]).toBe('north-east')
})
