import { createRequest, type RemotingCommand } from '../../net/remoting/remoting-command.ts'

/** Fields of a request header. */
export type Fields = Readonly<Record<string, string | number | boolean>>

/** Creates a request with these header fields. */
export function requestOf(
  code: number,
  fields: Fields = {},
  body: Buffer = Buffer.alloc(0),
  serializeType: 'JSON' | 'ROCKETMQ' = 'JSON',
): RemotingCommand {
  const extFields = new Map(Object.entries(fields).map(([name, value]) => [name, String(value)]))
  return createRequest(code, { extFields, body }, serializeType)
}

/** For requests that must get a response. It ends a hang, and is no claim about speed. */
export const REQUEST_TIMEOUT_MS = 60_000
