import { readDecimal } from './decimal.ts'
import { RemotingError } from './errors.ts'
import { HEADER_BYTES_MAX, SERIALIZE_TYPE_JSON, SERIALIZE_TYPE_ROCKETMQ } from './frame-format.ts'
import type { SplitFrame } from './frame-splitter.ts'
import { parseHeaderJson } from './header-json.ts'
import { HeaderReader } from './header-reader.ts'
import {
  EMPTY_BODY,
  FLAG_RESPONSE,
  keepBody,
  REMOTING_LANGUAGE,
  type RemotingCommand,
} from './remoting-command.ts'

/**
 * The command of a frame, read as far as its receiver asks. It is valid only while the frame is: a
 * receiver of many responses takes a few fields of each, any other takes the {@link command}.
 */
export interface ReceivedCommand {
  readonly code: number
  readonly opaque: number
  /** The ext field `name`, which is ASCII; undefined without one. A value that equals `usual`,
   *  which is ASCII too, is not decoded. */
  text(name: string, usual?: string): string | undefined
  /** The ext field `name` as a number: NaN without one, or when it is no integer in its shortest
   *  form with at most fifteen digits. */
  integer(name: string): number
  /** The whole command, to keep: its body is never overwritten. */
  command(): RemotingCommand
}

/** Reads the command of one frame after the other. */
export class CommandReader implements ReceivedCommand {
  readonly #header = new HeaderReader()
  #frame: SplitFrame | undefined
  /** The command, without its body, when {@link HeaderReader} declined its header. */
  #parsed: RemotingCommand | undefined

  /** @throws {RemotingError} `REMOTING_HEADER_INVALID` */
  read(frame: SplitFrame): void {
    const { buffer, headerStart, headerEnd, serializeType } = frame
    const headerBytes = headerEnd - headerStart
    if (headerBytes > HEADER_BYTES_MAX) throw invalid(`a header has ${headerBytes} bytes`)
    this.#frame = frame
    this.#parsed = undefined
    if (this.#header.read(frame)) return
    if (serializeType !== SERIALIZE_TYPE_JSON) {
      throw invalid(`the binary header is not valid: ${this.#header.flaw}`)
    }
    this.#parsed = parseHeaderJson(buffer.toString('utf8', headerStart, headerEnd))
  }

  get code(): number {
    return this.#parsed?.code ?? this.#header.code
  }

  get opaque(): number {
    return this.#parsed?.opaque ?? this.#header.opaque
  }

  get isResponse(): boolean {
    return ((this.#parsed?.flag ?? this.#header.flag) & FLAG_RESPONSE) !== 0
  }

  text(name: string, usual?: string): string | undefined {
    if (this.#parsed !== undefined) return this.#parsed.extFields.get(name)
    const { fields } = this.#header
    const index = fields.find(name)
    if (index < 0) return undefined
    return usual !== undefined && fields.hasValue(index, usual) ? usual : fields.text(index)
  }

  integer(name: string): number {
    if (this.#parsed !== undefined) {
      const text = Buffer.from(this.#parsed.extFields.get(name) ?? '')
      return readDecimal(text, 0, text.length)
    }
    const { fields } = this.#header
    const index = fields.find(name)
    return index < 0 ? Number.NaN : fields.integer(index)
  }

  command(): RemotingCommand {
    const command = this.lentCommand()
    // The frame of a request may be held, and offered again.
    const isOwn = this.#frame!.isDetached === true && this.isResponse
    return isOwn ? command : keepBody(command)
  }

  /** The whole command, with a body that is valid only while the frame is. */
  lentCommand(): RemotingCommand {
    const { bodyEnd, buffer, headerEnd, serializeType } = this.#frame!
    const command = this.#parsed ?? this.#commandOfHeader(serializeType)
    if (bodyEnd > headerEnd) command.body = buffer.subarray(headerEnd, bodyEnd)
    return command
  }

  #commandOfHeader(serializeType: number): RemotingCommand {
    const header = this.#header
    return {
      code: header.code,
      language: header.language ?? REMOTING_LANGUAGE,
      version: header.version,
      opaque: header.opaque,
      flag: header.flag,
      remark: header.remark,
      extFields: header.fields.toMap(),
      body: EMPTY_BODY,
      serializeType: serializeType === SERIALIZE_TYPE_ROCKETMQ ? 'ROCKETMQ' : 'JSON',
    }
  }
}

function invalid(message: string): RemotingError {
  return new RemotingError('REMOTING_HEADER_INVALID', message)
}
