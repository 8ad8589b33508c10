/**
 * Reads and edits remoting frames without the product's codecs, so that tests can use it as an
 * independent reference. All integers are big-endian.
 *
 *   frame:          | length of the rest (4) | encoding (1) | header length (3) | header | body |
 *   binary header:  | code (2) | language (1) | version (2) | opaque (4) | flag (4) |
 *                   | remark length (4) | remark | fields length (4) | fields |
 *   binary field:   | name length (2) | name | value length (4) | value |
 */
import assert from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import type { Socket } from 'node:net'

const WORD_BYTES = 4
const ENCODING_AT = WORD_BYTES
const HEADER_LENGTH_AT = ENCODING_AT + 1
const HEADER_LENGTH_BYTES = 3
const HEADER_AT = HEADER_LENGTH_AT + HEADER_LENGTH_BYTES
const OPAQUE_AT = 2 + 1 + 2
const FLAG_AT = OPAQUE_AT + WORD_BYTES
const REMARK_LENGTH_AT = FLAG_AT + WORD_BYTES
const NAME_LENGTH_BYTES = 2
const RESPONSE_BIT = 1
const ONEWAY_BIT = 2

export interface WireFrame {
  /** The whole frame. */
  readonly bytes: Buffer
  readonly encoding: 'JSON' | 'ROCKETMQ'
  readonly code: number
  readonly opaque: number
  readonly isResponse: boolean
  readonly isOneway: boolean
  readonly remark: string
  /** The `extFields`, without those that are null. */
  readonly fields: ReadonlyMap<string, string>
  readonly header: Buffer
  readonly body: Buffer
}

interface Header extends Pick<WireFrame, 'code' | 'opaque' | 'remark' | 'fields'> {
  readonly flag: number
}

/** Size of the frame that starts at `at`, with its length word. */
export function frameBytesAt(bytes: Buffer, at: number): number {
  return WORD_BYTES + bytes.readUInt32BE(at)
}

/** Calls `listener` with each frame that arrives on `socket`. */
export function onFrames(socket: Socket, listener: (frame: WireFrame) => void): void {
  let pending = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    pending = Buffer.concat([pending, chunk])
    while (pending.length >= WORD_BYTES && pending.length >= frameBytesAt(pending, 0)) {
      const end = frameBytesAt(pending, 0)
      listener(parseFrame(pending.subarray(0, end)))
      pending = pending.subarray(end)
    }
  })
}

export function parseFrame(bytes: Buffer): WireFrame {
  const encoding = bytes[ENCODING_AT] === 0 ? 'JSON' : 'ROCKETMQ'
  const bodyAt = HEADER_AT + bytes.readUIntBE(HEADER_LENGTH_AT, HEADER_LENGTH_BYTES)
  const header = bytes.subarray(HEADER_AT, bodyAt)
  const { flag, ...parsed } = encoding === 'JSON' ? parseJson(header) : parseBinary(header)
  const bits = { isResponse: (flag & RESPONSE_BIT) !== 0, isOneway: (flag & ONEWAY_BIT) !== 0 }
  return { bytes, encoding, ...parsed, ...bits, header, body: bytes.subarray(bodyAt) }
}

/** Replaces the value of an existing field. All other bytes of the header stay as they are. */
export function withField(frame: WireFrame, name: string, value: string): WireFrame {
  const { body, encoding, header } = frame
  const edited =
    encoding === 'JSON' ? editJson(header, name, value) : editBinary(header, name, value)
  const bytes = Buffer.concat([frame.bytes.subarray(0, HEADER_AT), edited, body])
  bytes.writeUInt32BE(bytes.length - WORD_BYTES)
  bytes.writeUIntBE(edited.length, HEADER_LENGTH_AT, HEADER_LENGTH_BYTES)
  const result = parseFrame(bytes)
  assert.equal(result.fields.get(name), value)
  return result
}

/** The bytes of the frame with another body. */
export function withBody({ bytes, header }: WireFrame, body: Buffer): Buffer {
  const edited = Buffer.concat([bytes.subarray(0, HEADER_AT), header, body])
  edited.writeUInt32BE(edited.length - WORD_BYTES)
  return edited
}

/** Renews the signature of an edited frame: HMAC-SHA1 of the values by name, and the body. */
export function signedAgain(frame: WireFrame, secretKey: string): WireFrame {
  const names = [...frame.fields.keys()].filter((name) => name !== 'Signature').toSorted()
  const values = names.map((name) => frame.fields.get(name)).join('')
  const signature = createHmac('sha1', secretKey).update(values).update(frame.body)
  return withField(frame, 'Signature', signature.digest('base64'))
}

function parseJson(header: Buffer): Header {
  const { code, opaque, flag, remark, extFields } = JSON.parse(header.toString()) as Header & {
    readonly extFields?: Readonly<Record<string, string | number | boolean | null>>
  }
  const entries = Object.entries(extFields ?? {}).filter(([, value]) => value !== null)
  const fields = new Map(entries.map(([name, value]) => [name, String(value)]))
  return { code, opaque, flag, remark: remark ?? '', fields }
}

/** The values that are edited need no escapes. */
function editJson(header: Buffer, name: string, value: string): Buffer {
  const oldValue = new RegExp(`(?<="${name}":"?)[^",}]+`)
  return Buffer.from(header.toString().replace(oldValue, value))
}

function parseBinary(header: Buffer): Header {
  const fieldsLengthAt = fieldsLengthAtOf(header)
  const fields = new Map<string, string>()
  for (let at = fieldsLengthAt + WORD_BYTES; at < header.length;) {
    const nameEnd = at + NAME_LENGTH_BYTES + header.readUInt16BE(at)
    const valueEnd = nameEnd + WORD_BYTES + header.readUInt32BE(nameEnd)
    const name = header.toString('utf8', at + NAME_LENGTH_BYTES, nameEnd)
    fields.set(name, header.toString('utf8', nameEnd + WORD_BYTES, valueEnd))
    at = valueEnd
  }
  return {
    code: header.readInt16BE(0),
    opaque: header.readInt32BE(OPAQUE_AT),
    flag: header.readInt32BE(FLAG_AT),
    remark: header.toString('utf8', REMARK_LENGTH_AT + WORD_BYTES, fieldsLengthAt),
    fields,
  }
}

function editBinary(header: Buffer, name: string, value: string): Buffer {
  const sized = (bytes: Buffer, lengthBytes: number): Buffer => {
    const length = Buffer.alloc(lengthBytes)
    length.writeUIntBE(bytes.length, 0, lengthBytes)
    return Buffer.concat([length, bytes])
  }
  const fields = [...new Map(parseBinary(header).fields).set(name, value)].flatMap((field) => [
    sized(Buffer.from(field[0]), NAME_LENGTH_BYTES),
    sized(Buffer.from(field[1]), WORD_BYTES),
  ])
  const start = header.subarray(0, fieldsLengthAtOf(header))
  return Buffer.concat([start, sized(Buffer.concat(fields), WORD_BYTES)])
}

function fieldsLengthAtOf(header: Buffer): number {
  return REMARK_LENGTH_AT + WORD_BYTES + header.readUInt32BE(REMARK_LENGTH_AT)
}
