/**
 * Requests whose costs are counted. An ack commits the offset of a consumer. A waiting pull
 * includes the send that ends its wait. A replicated send has the costs of the master.
 */
export type CountedRequest = 'send' | 'pull' | 'ack' | 'waiting-pull' | 'replicated-send'

/** Equal requests that a broker finds at the same time: a burst. */
export interface CountRow {
  readonly id: string
  readonly request: CountedRequest
  readonly connectionCount: number
  /** Requests of each connection. */
  readonly inFlight: number
}

const REQUESTS: readonly CountedRequest[] = ['send', 'pull', 'ack']

/** Connections and requests of each: 1, 16, 256 and 1,024 in flight. */
const SHAPES = [
  [1, 1],
  [16, 1],
  [16, 16],
  [16, 64],
] as const

/** A broker that has slept for this long is done with a burst. Reput naps for 5 ms after work. */
export const QUIET_MS: Readonly<Record<CountedRequest, number>> = {
  send: 7,
  pull: 2,
  ack: 2,
  'waiting-pull': 7,
  'replicated-send': 7,
}

export const countRows: readonly CountRow[] = [
  ...REQUESTS.flatMap((request) =>
    SHAPES.map(([connectionCount, inFlight]) => createRow(request, connectionCount, inFlight)),
  ),
  createRow('waiting-pull', 1, 1),
  createRow('replicated-send', 1, 1),
  createRow('replicated-send', 16, 16),
]

export function createRow(
  request: CountedRequest,
  connectionCount: number,
  inFlight: number,
): CountRow {
  return { id: `${request}-${connectionCount * inFlight}`, request, connectionCount, inFlight }
}

/** Number of requests in a burst. Each is for one message. */
export function requestsOf({ connectionCount, inFlight }: CountRow): number {
  return connectionCount * inFlight
}
