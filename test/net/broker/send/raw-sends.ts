/** Frames of sends as bytes, to compare what two brokers do with them. */
import { readFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { expect } from 'vitest'
import { decodeMessage } from '../../../../engine/format/stored-message.ts'
import { parseAddress } from '../../../../net/remoting/address.ts'
import type { RunningStandalone } from '../../../helpers/running-standalone.ts'
import type { SeededRandom } from '../../../helpers/seeded-random.ts'
import { until } from '../../../helpers/until.ts'

export interface RawAnswer {
  readonly opaque: number
  readonly code: number
  readonly remark?: string
  readonly extFields?: { readonly queueOffset: string }
}

const PREFIX_BYTES = 8
/** Ports and the keys that a broker makes. */
const OF_ONE_BROKER =
  /(?<=127\.0\.0\.1:)\d+|(?<="msgId":"7F000001)\w{8}|(?<="transactionId":")7F\w+/g

/** A connection that sends bytes to a broker. */
export class RawSender implements Disposable {
  readonly #socket: Socket
  /** Headers by their opaque. */
  #answers = new Map<number, RawAnswer>()
  #rest = Buffer.alloc(0)

  /** @param localAddress of this machine, which the broker sees */
  constructor(broker: RunningStandalone, localAddress = '127.0.0.1') {
    const { host, port } = parseAddress(broker.server.brokerAddress)
    this.#socket = connect({ host, port, localAddress, noDelay: true })
    this.#socket.on('data', (data: Buffer) => this.#read(data))
    // A broker that closes may reset it. A missing answer fails the test.
    this.#socket.on('error', () => undefined)
  }

  /** Sends the pieces of some frames and returns the headers of their answers by opaque. */
  async send(pieces: readonly Buffer[], count: number): Promise<ReadonlyMap<number, RawAnswer>> {
    const answers = new Map<number, RawAnswer>()
    this.#answers = answers
    for (const piece of pieces) {
      this.#socket.write(piece)
      await new Promise((resolve) => setImmediate(resolve))
    }
    await until(() => answers.size === count)
    return answers
  }

  [Symbol.dispose](): void {
    this.#socket.destroy()
  }

  #read(data: Buffer): void {
    let rest = Buffer.concat([this.#rest, data])
    while (rest.length > 4 && rest.length >= 4 + rest.readInt32BE(0)) {
      const end = 4 + rest.readInt32BE(0)
      const text = rest.toString('utf8', PREFIX_BYTES, end).replace(OF_ONE_BROKER, '')
      const header = JSON.parse(text)
      this.#answers.set(header.opaque, header)
      rest = rest.subarray(end)
    }
    this.#rest = rest
  }
}

/** Cuts frames at random places, as they arrive. */
export function piecesOf(frames: readonly Buffer[], random: SeededRandom): readonly Buffer[] {
  const whole = Buffer.concat(frames)
  const pieces: Buffer[] = []
  for (let at = 0; at < whole.length;) {
    const bytes = 1 + random.below(20_000)
    pieces.push(whole.subarray(at, at + bytes))
    at += bytes
  }
  return pieces
}

/** All messages in a broker's log, without what differs between two brokers. */
export function storedIn(broker: RunningStandalone) {
  const log = readFileSync(join(broker.directory, 'commitlog', '0'.repeat(20)))
  const messages = []
  for (let at = 0; log.readInt32BE(at) !== 0;) {
    const message = decodeMessage(log, at, { checkCrc: true })
    at += message.totalBytes
    const { bornHost, storeHost, storeTimestampMs, messageId, body, ...same } = message
    const key = same.properties.get('UNIQ_KEY')
    if (!key?.startsWith('KEY-')) same.properties.delete('UNIQ_KEY')
    expect([bornHost, storeHost].map((host) => host.split(':')[0])).toEqual(
      Array(2).fill('127.0.0.1'),
    )
    expect(messageId).toHaveLength(32)
    messages.push({
      ...same,
      body: body.toString('base64'),
      isStamped: storeTimestampMs > 1_700_000_000_000,
    })
  }
  return messages
}
