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
  /**
   * More ext fields, as the members of a JSON object: a frequent request writes them faster than it
   * fills a map. Only a JSON header can carry them. @default none
   */
  readonly extFieldsJson?: string | undefined
  /** Empty when there is none. */
  body: Buffer
  serializeType: SerializeType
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
  readonly extFieldsJson?: string | undefined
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
    extFieldsJson: parts.extFieldsJson,
    body: parts.body ?? EMPTY_BODY,
    serializeType,
  }
}
