/**
 * The JSON header, see header-json.ts: one object of texts, integers, booleans and nulls, with
 * another one as `extFields`. Members may come in any order.
 *
 * Each function takes the position of what it reads, and returns the position after it, or
 * `DECLINED`. Names and values go to the texts of the request.
 */
import {
  copy,
  isInt32,
  NO_NUMBER,
  readDecimal,
  readWord,
} from '../../../../engine/simd/assembly/bytes.ts'
import {
  REQUEST_CODE,
  REQUEST_FIELD_COUNT,
  REQUEST_FLAG,
  REQUEST_OPAQUE,
  REQUEST_TEXTS,
  REQUEST_VERSION,
} from '../scanned-request.ts'
import { addField } from './fields.ts'
import { DECLINED, QUOTE, readText, setTextEnd, textEnd } from './json-text.ts'

const COMMA: u8 = 0x2c
const MINUS: u8 = 0x2d
const DIGIT_0: u32 = 0x30
const COLON: u8 = 0x3a
const BRACE_OPEN: u8 = 0x7b
const BRACE_CLOSE: u8 = 0x7d
/** A bit for tab, line feed, carriage return and space. */
const BLANKS: u64 = 0x1_0000_2600

// Texts as little-endian words.
const CODE: u64 = 0x6564_6f63
const FLAG: u64 = 0x6761_6c66
const OPAQUE: u64 = 0x6575_7161_706f
const VERSION: u64 = ((<u64>0x6e_6f69) << 32) | 0x7372_6576
const EXT_FIELD: u64 = ((<u64>0x646c_6569) << 32) | 0x4674_7865
const LOWER_S: u8 = 0x73
const TRUE: u64 = 0x6575_7274
const FALSE: u64 = 0x65_736c_6166
const NULL: u64 = 0x6c6c_756e
/** `"code":`, `"flag":` and `"opaque"`. */
const CODE_MEMBER: u64 = ((<u64>0x3a22) << 40) | (CODE << 8) | QUOTE
const FLAG_MEMBER: u64 = ((<u64>0x3a22) << 40) | (FLAG << 8) | QUOTE
const OPAQUE_MEMBER: u64 = ((<u64>QUOTE) << 56) | (OPAQUE << 8) | QUOTE
const SEVEN_BYTES: u64 = <u64>-1 >> 8
/** `"?":"`, with any small letter for the question mark. */
const SHORT_NAME: u64 = 0x22_3a22_6022
const SHORT_NAME_MASK: u64 = 0xff_ffff_e0ff

/** Reads the header `[at, end)`, which a zero follows. */
export function readJsonHeader(request: usize, at: usize, end: usize): bool {
  store<i32>(request, 0, REQUEST_CODE)
  store<i32>(request, 0, REQUEST_FLAG)
  store<i32>(request, 0, REQUEST_OPAQUE)
  setTextEnd(request + REQUEST_TEXTS)
  at = skipBlanks(at)
  if (load<u8>(at) !== BRACE_OPEN) return false
  do {
    // The usual spellings are compared in place, which the processor can do ahead of the rest.
    const word = load<u64>(at, 1)
    if ((word & SEVEN_BYTES) === CODE_MEMBER) at = readInteger(at + 8, request + REQUEST_CODE)
    else if ((word & SEVEN_BYTES) === FLAG_MEMBER) at = readInteger(at + 8, request + REQUEST_FLAG)
    else if (word === OPAQUE_MEMBER && load<u8>(at, 9) === COLON) {
      at = readInteger(at + 10, request + REQUEST_OPAQUE)
    } else at = readMember(request, at + 1)
    if (at === DECLINED) return false
    at = inline.always(skipBlanks(at))
  } while (load<u8>(at) === COMMA)
  return load<u8>(at) === BRACE_CLOSE && skipBlanks(at + 1) === end
}

/** Reads a member of the header itself, in any spelling. */
function readMember(request: usize, at: usize): usize {
  const name = textEnd
  at = inline.always(readName(at))
  if (at === DECLINED) return DECLINED
  const length = textEnd - name
  const word = readWord(name, length)
  if (length === 9 && word === EXT_FIELD && load<u8>(name, 8) === LOWER_S) {
    return load<i32>(request, REQUEST_FIELD_COUNT) === 0 ? readFields(request, at) : DECLINED
  }
  if (length === 4 && word === CODE) return readInteger(at, request + REQUEST_CODE)
  if (length === 4 && word === FLAG) return readInteger(at, request + REQUEST_FLAG)
  if (length === 6 && word === OPAQUE) return readInteger(at, request + REQUEST_OPAQUE)
  if (length === 7 && word === VERSION) return readInteger(at, request + REQUEST_VERSION)
  if (load<u8>(at) === QUOTE) return inline.always(readText(at + 1))
  return readWord(at, 4) === NULL ? at + 4 : readBareValue(at)
}

/** Reads an int32 without quotes, and stores it at `to`. */
function readInteger(at: usize, to: usize): usize {
  at = inline.always(skipBlanks(at))
  const isNegative = load<u8>(at) === MINUS
  const first = at + <usize>isNegative
  let value: i64 = 0
  for (at = first; <u32>load<u8>(at) - DIGIT_0 <= 9; at += 1) {
    value = value * 10 + (<u32>load<u8>(at) - DIGIT_0)
  }
  const hasZeroFirst = <u32>load<u8>(first) === DIGIT_0 && (at > first + 1 || isNegative)
  if (isNegative) value = -value
  store<i32>(to, <i32>value)
  return at === first || at - first > 10 || hasZeroFirst || !isInt32(value) ? DECLINED : at
}

function readFields(request: usize, at: usize): usize {
  if (load<u8>(at) !== BRACE_OPEN) return DECLINED
  do {
    const name = textEnd
    let value = name + 1
    if ((load<u64>(at, 1) & SHORT_NAME_MASK) === SHORT_NAME) {
      store<u8>(name, load<u8>(at, 2))
      setTextEnd(value)
      at = inline.always(readShortText(at + 6))
    } else {
      at = readName(at + 1)
      if (at === DECLINED) return DECLINED
      value = textEnd
      at = load<u8>(at) === QUOTE ? readText(at + 1) : readBareValue(at)
    }
    if (at === DECLINED) return DECLINED
    if (!inline.always(addField(request, name, value, value, textEnd))) return DECLINED
    at = inline.always(skipBlanks(at))
  } while (load<u8>(at) === COMMA)
  return load<u8>(at) === BRACE_CLOSE ? at + 1 : DECLINED
}

/** Like `readText`. Many values are one digit, which needs no search for its end. */
function readShortText(at: usize): usize {
  const first = load<u8>(at)
  if (load<u8>(at, 1) !== QUOTE || <u32>first - DIGIT_0 > 9) return inline.always(readText(at))
  store<u8>(textEnd, first)
  setTextEnd(textEnd + 1)
  return at + 2
}

/** Reads a name with its colon and the blanks around them. */
function readName(at: usize): usize {
  at = inline.always(skipBlanks(at))
  if (load<u8>(at) !== QUOTE) return DECLINED
  at = inline.always(readText(at + 1))
  if (at === DECLINED) return DECLINED
  at = inline.always(skipBlanks(at))
  return load<u8>(at) === COLON ? inline.always(skipBlanks(at + 1)) : DECLINED
}

/** Reads an integer or a boolean. Its text is its spelling, as in the command codec. */
function readBareValue(at: usize): usize {
  let end = at
  if (readWord(at, 4) === TRUE) end += 4
  else if (readWord(at, 5) === FALSE) end += 5
  else {
    if (load<u8>(end) === MINUS) end += 1
    while (<u32>load<u8>(end) - DIGIT_0 <= 9) end += 1
    if (readDecimal(at, end - at) === NO_NUMBER) return DECLINED
  }
  setTextEnd(copy(textEnd, at, end - at))
  return end
}

function skipBlanks(at: usize): usize {
  while (load<u8>(at) <= 0x20 && ((BLANKS >> load<u8>(at)) & 1) !== 0) at += 1
  return at
}
