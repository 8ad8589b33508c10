/** Redis Streams: an XADD for each message, to a stream for each queue. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { parseAddress } from '../../../net/remoting/address.ts'
import { headersOf, keysOf, type ResponseReader, type StreamProtocol } from './stream-protocol.ts'

const LINE_FEED = 0x0a
const MINUS = 0x2d
const LINE_END = Buffer.from('\r\n')
/** The length of the entry's id, and the id. */
const LINES_PER_ENTRY = 2

export function redisProtocol(batchCount: number): StreamProtocol {
  return {
    prepare: removeStreams,
    encode: ({ topic, queueId, messages }) => {
      const commands = messages.map((message) => {
        const keys = keysOf(message)
        const fields = [...headersOf(message).flat(), ...(keys === undefined ? [] : ['KEYS', keys])]
        return commandOf(['XADD', `${topic}:${queueId}`, '*', ...fields, 'body', message.body])
      })
      return Buffer.concat(commands)
    },
    createReader: () => createReader(batchCount * LINES_PER_ENTRY),
  }
}

/** Redis keeps all entries in memory, which those of earlier measurements would fill. */
async function removeStreams(address: string): Promise<void> {
  const socket = connect(parseAddress(address))
  socket.write(commandOf(['FLUSHALL', 'SYNC']))
  const reply = String((await once(socket, 'data').finally(() => socket.destroy()))[0])
  if (!reply.startsWith('+OK')) throw new Error(`Redis rejects FLUSHALL: ${reply}`)
}

export function commandOf(words: readonly (string | Buffer)[]): Buffer {
  const parts = words.flatMap((word) => {
    const bytes = Buffer.from(word)
    return [Buffer.from(`$${bytes.length}\r\n`), bytes, LINE_END]
  })
  return Buffer.concat([Buffer.from(`*${words.length}\r\n`), ...parts])
}

function createReader(linesPerRequest: number): ResponseReader {
  let lineCount = 0
  let isLineStart = true
  return (received, length) => {
    for (let at = 0; at < length; at++) {
      if (isLineStart && received[at] === MINUS) {
        throw new Error(
          `Redis rejects an entry: ${received.toString('utf8', at, length).split('\r')[0]}`,
        )
      }
      isLineStart = received[at] === LINE_FEED
      if (isLineStart) lineCount += 1
    }
    const count = Math.floor(lineCount / linesPerRequest)
    lineCount -= count * linesPerRequest
    return count
  }
}
