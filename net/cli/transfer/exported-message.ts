import { isUtf8 } from 'node:buffer'
import { PropertyName } from '../../../engine/format/message-const.ts'
import type { StoredMessage } from '../../../engine/format/stored-message.ts'
import { decompress } from '../../client/message/decompress.ts'
import { messageMembers } from '../message-json.ts'

/**
 * The line of a message in `agena store export`, without its line feed.
 * @param shard the number of its shard, if the store has shards
 * @throws {ClientError} for a body it cannot decompress
 */
export async function exportedLine(message: StoredMessage, shard?: number): Promise<string> {
  const body = await decompress(message.body, message.sysFlag)
  const bodyEncoding = isUtf8(body) ? 'utf8' : 'base64'
  return JSON.stringify({
    ...messageMembers({ ...message, offsetMessageId: message.messageId }),
    shard,
    stream: message.stream,
    streamOffset: message.streamOffset,
    keys: message.properties.get(PropertyName.KEYS),
    bodyEncoding,
    body: body.toString(bodyEncoding),
  })
}
