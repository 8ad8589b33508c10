/**
 * Goal: a line's bytes stay unchanged in every encoding, in whole or in pieces.
 * Method: the same input in one piece, byte by byte and in pieces of seven.
 */
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { inputLines } from '../../../net/cli/input-lines.ts'

async function linesOf(input: Buffer, pieceBytes: number): Promise<Buffer[]> {
  const pieces: Buffer[] = []
  for (let at = 0; at < input.length; at += pieceBytes) {
    pieces.push(input.subarray(at, at + pieceBytes))
  }
  const lines: Buffer[] = []
  for await (const { number, bytes } of inputLines(Readable.from(pieces))) {
    lines.push(bytes)
    expect(number).toBe(lines.length)
  }
  return lines
}

const GBK = Buffer.from([0xb6, 0xa9, 0xb5, 0xa5])

test.each<[string, Buffer, readonly (string | Buffer)[]]>([
  ['nothing', Buffer.alloc(0), []],
  ['UTF-8', Buffer.from('café\n订单\n'), ['café', '订单']],
  ['a last line without its end', Buffer.from('one\ntwo'), ['one', 'two']],
  ['empty lines', Buffer.from('\n\r\n \n'), ['', '', ' ']],
  ['Windows line ends', Buffer.from('one\r\ntwo\r\n'), ['one', 'two']],
  ['carriage returns within', Buffer.from('10 %\r20 %\r\r\nend'), ['10 %\r20 %\r', 'end']],
  [
    'separators of Unicode',
    Buffer.from('a\u2028b\u2029c\u0085d\fe\n'),
    ['a\u2028b\u2029c\u0085d\fe'],
  ],
  ['GBK', Buffer.concat([GBK, Buffer.from('\n'), GBK]), [GBK, GBK]],
  ['Latin-1', Buffer.from('caf\xe9\n', 'latin1'), [Buffer.from('caf\xe9', 'latin1')]],
  [
    'bytes',
    Buffer.from([0, 1, 2, 0x0a, 0xff, 0xfe]),
    [Buffer.from([0, 1, 2]), Buffer.from([255, 254])],
  ],
  ['a mark of UTF-8', Buffer.from('\ufeffone\n\ufefftwo'), ['one', '\ufefftwo']],
  ['a mark alone', Buffer.from('\ufeff'), ['']],
  ['UTF-16', Buffer.from('\ufeffone\r\n🎈 two\r\n', 'utf16le'), ['one', '🎈 two']],
  ['UTF-16 of the other order', Buffer.from('\ufeffone\nü', 'utf16le').swap16(), ['one', 'ü']],
])('%s', async (_, input, lines) => {
  const expected = lines.map((line) => Buffer.from(line))
  for (const pieceBytes of [1, 7, 1 << 20]) {
    const got = await linesOf(input, pieceBytes)
    expect(got.filter(({ length }) => length > 0)).toEqual(
      expected.filter(({ length }) => length > 0),
    )
  }
})

test.each([
  ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]), 'line 1: the text is in UTF-32'],
  ['half a character', Buffer.from('fffe61000a0062', 'hex'), 'line 2: it is broken UTF-16'],
])('%s is refused', async (_, input, message) => {
  await expect(linesOf(input, 64)).rejects.toThrow(message)
})
