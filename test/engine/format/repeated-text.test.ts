import { expect, test, vi } from 'vitest'
import { RepeatedText } from '../../../engine/format/repeated-text.ts'

test('decodes only when the bytes differ, also in a buffer that is reused', () => {
  const decode = vi.fn<(bytes: Buffer, start: number, end: number) => string>((bytes, start, end) =>
    bytes.toString('utf8', start, end),
  )
  const [cache, buffer] = [new RepeatedText(decode), Buffer.alloc(16)]
  const texts = ['invoices', 'payments', 'payments', 'pay', '', 'payments']
  expect(texts.map((text) => cache.read(buffer, 0, buffer.write(text)))).toEqual(texts)
  expect(decode).toHaveBeenCalledTimes(5)
})
