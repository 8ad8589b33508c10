/** Goal: a prepared header has the same bytes as a map of its fields. */
import { expect, test } from 'vitest'
import { HeaderNames, PreparedHeader } from '../../../net/protocol/prepared-header.ts'
import { encodeFrame } from '../../../net/remoting/command-codec.ts'
import { createResponse } from '../../../net/remoting/remoting-command.ts'

const NAMES = new HeaderNames(['id', 'offset', 'key'])

test.each<[string, number, string | undefined]>([
  ['7F00', 0, 'plain'],
  ['', Number.MIN_SAFE_INTEGER, undefined],
  ['ü"\\\n单\ud83d', Number.MAX_SAFE_INTEGER, '\u0001'.repeat(20_000)],
])('fields %#', (id, offset, key) => {
  const extFields = new Map(Object.entries({ id, offset: String(offset), ...(key && { key }) }))
  for (const serializeType of ['JSON', 'ROCKETMQ'] as const) {
    const prepared = new PreparedHeader(NAMES, [id, offset, key], serializeType)
    const frameOf = (parts: object) =>
      encodeFrame(createResponse({ opaque: 7, serializeType }, 0, parts))
    expect(frameOf({ prepared })).toEqual(frameOf({ extFields }))
    expect(prepared.toMap()).toEqual(extFields)
  }
})
