/**
 * Reads the few fields of a response's JSON header that a load generator needs. Only the header of
 * a failure is parsed in full.
 */
import { ResponseCode } from '../../protocol/response-code.ts'
import { CommandReader } from '../../remoting/command-reader.ts'
import { SERIALIZE_TYPE_JSON } from '../../remoting/frame-format.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { ResponseField } from './response-field.ts'

const nextBeginOffset = new ResponseField('nextBeginOffset')

/** Reads the headers of one connection. */
export class ResponseHeader {
  code = 0
  opaque = 0
  /** Reason of a failure, for people; empty with code 0. */
  remark = ''
  readonly #code = new ResponseField('code')
  readonly #opaque = new ResponseField('opaque')
  readonly #reader = new CommandReader()

  /** Reads the header at `start..end`. @throws {RemotingError} `REMOTING_HEADER_INVALID` */
  read(buffer: Buffer, start: number, end: number): void {
    const opaque = this.#opaque.integerIn(buffer, start, end)
    if (Number.isNaN(opaque) || this.#code.integerIn(buffer, start, end) !== 0) {
      this.#parse(buffer, start, end)
      return
    }
    this.code = 0
    this.opaque = opaque
    this.remark = ''
  }

  /** Parses the ext fields of the header at `start..end`. */
  fieldsOf(buffer: Buffer, start: number, end: number): ReadonlyMap<string, string> {
    return this.#commandOf(buffer, start, end).extFields
  }

  #parse(buffer: Buffer, start: number, end: number): void {
    const { code, opaque, remark = '' } = this.#commandOf(buffer, start, end)
    this.code = code
    this.opaque = opaque
    this.remark = remark
  }

  #commandOf(buffer: Buffer, start: number, end: number): RemotingCommand {
    this.#reader.read({
      buffer,
      frameStart: start,
      headerStart: start,
      headerEnd: end,
      bodyEnd: end,
      serializeType: SERIALIZE_TYPE_JSON,
    })
    return this.#reader.command()
  }
}

/** `nextBeginOffset` of a pull response's header at `start..end`, or -1 without one. */
export function readNextBeginOffset(buffer: Buffer, start: number, end: number): number {
  const offset = nextBeginOffset.integerIn(buffer, start, end)
  return Number.isNaN(offset) ? -1 : offset
}

/** Whether the code of a pull's response means that there is no message at its offset. */
export function isQueueEnd(code: number): boolean {
  return (
    code === ResponseCode.PULL_NOT_FOUND ||
    code === ResponseCode.PULL_RETRY_IMMEDIATELY ||
    code === ResponseCode.PULL_OFFSET_MOVED
  )
}
