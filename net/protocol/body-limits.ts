/**
 * Limits on the JSON that a server parses for a peer. A frame's size alone is none: `{},` has three
 * bytes, and takes twenty times as many on the heap.
 *
 * The check counts characters, also inside of strings, so no quote or comment of fastjson's dialect
 * can hide any.
 */
import type { RemotingCommand } from '../remoting/remoting-command.ts'
import { ProtocolError } from './errors.ts'
import { RequestCode } from './request-code.ts'
import { SEND_CODES } from './send-message.ts'

const CONTAINER_COUNT_MAX = 250_000
const VALUE_COUNT_MAX = 400_000
/** Enough for 100,000 topics, which fill a frame. */
const REGISTRATION_VALUE_COUNT_MAX = 1_200_000
const BYTE_VALUES = 256

/** Their bodies are the application's. */
const MESSAGE_CODES: ReadonlySet<number> = new Set([
  ...SEND_CODES,
  RequestCode.SEND_REPLY_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE_V2,
])

/** Call it before anything reads the body. @throws {ProtocolError} `PROTOCOL_BODY_INVALID` */
export function checkRequestBody({ code, body }: Pick<RemotingCommand, 'code' | 'body'>): void {
  if (code === RequestCode.REGISTER_BROKER) checkJsonSize(body, REGISTRATION_VALUE_COUNT_MAX)
  else if (!MESSAGE_CODES.has(code)) checkJsonSize(body)
}

/** @throws {ProtocolError} `PROTOCOL_BODY_INVALID` */
export function checkJsonSize(body: Buffer, valueCountMax: number = VALUE_COUNT_MAX): void {
  if (body.length <= CONTAINER_COUNT_MAX) return
  const counts = new Uint32Array(BYTE_VALUES)
  for (let at = 0; at < body.length; at += 1) counts[body[at]!]! += 1
  const count = (character: string): number => counts[character.charCodeAt(0)]!
  if (count('{') + count('[') > CONTAINER_COUNT_MAX) {
    throw tooMany(`${CONTAINER_COUNT_MAX} objects and arrays`)
  }
  if (Math.max(count(','), count(':'), count('\\')) > valueCountMax) {
    throw tooMany(`${valueCountMax} values or escapes`)
  }
}

function tooMany(what: string): ProtocolError {
  return new ProtocolError('PROTOCOL_BODY_INVALID', '', `the body has more than ${what}`)
}
