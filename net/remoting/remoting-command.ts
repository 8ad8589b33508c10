import { FLAG_ONEWAY, FLAG_RESPONSE } from './frame-offsets.ts'

/** How a command's header is encoded (Java: SerializeType). */
export type SerializeType = 'JSON' | 'ROCKETMQ'

/**
 * One request or response (Java: RemotingCommand). A request that is sent with `invoke` gets its
 * `opaque` from the connection.
 */
export interface RemotingCommand {
  /** Request code or response code. */
  code: number
  /** Language of the sender (Java: LanguageCode). */
  language: string
  /** Version of the sender as the ordinal of Java's MQVersion. */
  version: number
  /** Ties a response to its request, chosen by the requester. */
  opaque: number
  /** Bit 0: response. Bit 1: one-way. */
  flag: number
  /** Reason of a failure, for people. */
  remark: string | undefined
  /** The fields of the command's own header, always as strings. */
  extFields: Map<string, string>
  /** More ext fields, which are sent before the others. @default none */
  readonly prepared?: PreparedFields | undefined
  /** Empty when there is none. */
  body: Buffer
  serializeType: SerializeType
}

/** Ext fields of a frequent request, which writes them faster than it fills a map. */
export interface PreparedFields {
  /** Room that {@link write} needs. */
  readonly bytesMax: number
  /** Writes one or more fields in the encoding of the header; returns the position after them. */
  write(buffer: Buffer, at: number): number
  /** The same fields in a new map. */
  toMap(): Map<string, string>
}

/** The version that this side announces: the ordinal of MQVersion.Version.V5_5_0. */
export const REMOTING_VERSION = 513
/** The language that this side announces: the oldest clients know it too. */
export const REMOTING_LANGUAGE = 'OTHER'

export { FLAG_ONEWAY, FLAG_RESPONSE }

export const EMPTY_BODY: Buffer = Buffer.alloc(0)

/** Optional parts of a new command. */
export interface CommandParts {
  readonly remark?: string | undefined
  readonly extFields?: Map<string, string> | undefined
  readonly prepared?: PreparedFields | undefined
  readonly body?: Buffer | undefined
}

/** A request whose header will be encoded as `serializeType`. */
export function createRequest(
  code: number,
  parts: CommandParts = {},
  serializeType: SerializeType = 'JSON',
): RemotingCommand {
  return createCommand(code, 0, 0, parts, serializeType)
}

/** A response to `request`, in the encoding of the request. */
export function createResponse(
  request: Pick<RemotingCommand, 'opaque' | 'serializeType'>,
  code: number,
  parts: CommandParts = {},
): RemotingCommand {
  return createCommand(code, request.opaque, FLAG_RESPONSE, parts, request.serializeType)
}

export function isResponse(command: RemotingCommand): boolean {
  return (command.flag & FLAG_RESPONSE) !== 0
}

export function isOneway(command: RemotingCommand): boolean {
  return (command.flag & FLAG_ONEWAY) !== 0
}

/** Marks a request as one that gets no response. */
export function markOneway(command: RemotingCommand): RemotingCommand {
  command.flag |= FLAG_ONEWAY
  return command
}

/** Replaces a body that lies in a receive buffer with a copy. */
export function keepBody(command: RemotingCommand): RemotingCommand {
  if (command.body.length > 0) command.body = Buffer.from(command.body)
  return command
}

function createCommand(
  code: number,
  opaque: number,
  flag: number,
  parts: CommandParts,
  serializeType: SerializeType,
): RemotingCommand {
  return {
    code,
    language: REMOTING_LANGUAGE,
    version: REMOTING_VERSION,
    opaque,
    flag,
    remark: parts.remark,
    extFields: parts.extFields ?? new Map(),
    prepared: parts.prepared,
    body: parts.body ?? EMPTY_BODY,
    serializeType,
  }
}
