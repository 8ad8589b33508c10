import { KeySerials } from '../../../net/cli/load/mix/key-serials.ts'
import type { MixMessage } from '../../../net/cli/load/mix/message-mix.ts'
import type { RoutedRequest } from '../../../net/cli/load/mix/message-source.ts'

/** As in `agena bench`. */
export const QUEUE_COUNT = 8

/** What a load needs of the protocol of a server that responds in the order of the requests. */
export interface StreamProtocol {
  /** Prepares the server for a measurement with these requests. */
  prepare(address: string, requests: readonly RoutedRequest[]): Promise<void>
  encode(request: RoutedRequest): Buffer
  /** Creates the reader of one connection. */
  createReader(): ResponseReader
}

/**
 * Takes the bytes `0..length` of `received`, and returns the number of requests that they complete.
 * @throws {Error} when the server rejected one
 */
export type ResponseReader = (received: Buffer, length: number) => number

const serials = new KeySerials(Date.now())

/**
 * The keys of a message as one text. They repeat with the requests of the load, which makes no
 * difference to a server without an index of keys.
 */
export function keysOf({ keyPrefixes }: MixMessage): string | undefined {
  if (keyPrefixes.length === 0) return undefined
  return keyPrefixes.map((prefix) => prefix + serials.next()).join(' ')
}

/** The tag and the properties of a message. */
export function headersOf({ tag, properties }: MixMessage): (readonly [string, string])[] {
  return tag === undefined ? [...properties] : [['TAGS', tag], ...properties]
}
