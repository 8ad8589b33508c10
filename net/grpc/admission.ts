/**
 * Decides on each call by its headers, before its request is read or its stream is kept. What an
 * admitted call may hold is in `transport/memory-budget.ts`.
 */
import { KIB, MIB } from '../../engine/base/units.ts'
import { Callers } from './clients/callers.ts'
import type { Caller, Operations } from './operations.ts'
import { Code, type Status } from './protocol/status.ts'
import { type Call, type CallConnection, GrpcStatus } from './transport/call.ts'

/** Requests with messages have only the limit of the port. */
const REQUEST_BYTES_MAX: ReadonlyMap<string, number> = new Map([
  ['SendMessage', Number.POSITIVE_INFINITY],
  ['Telemetry', Number.POSITIVE_INFINITY],
  ['AckMessage', 4 * MIB],
  ['ReceiveMessage', MIB],
  ['SyncLiteSubscription', MIB],
])
const OTHER_REQUEST_BYTES_MAX = 64 * KIB
const NO_ROOM: Status = {
  code: Code.TOO_MANY_REQUESTS,
  message: 'the open calls of this connection take its share of the heap (--max-old-space-size)',
}

type Broker = Pick<Operations, 'callerOf' | 'statusOf'>

export class Admission {
  readonly #broker: Broker
  readonly #callers: Callers

  constructor(broker: Broker) {
    this.#broker = broker
    this.#callers = new Callers(broker)
  }

  /** @returns false when it has rejected the call */
  admit(call: Call): boolean {
    const caller = this.#callers.find(call.peer, call.credentials)
    const rejection = this.#rejectionOf(call, caller)
    if (rejection !== undefined) {
      reject(call, rejection)
      return false
    }
    const bytesMax = REQUEST_BYTES_MAX.get(call.method.name) ?? OTHER_REQUEST_BYTES_MAX
    if (bytesMax < call.requestBytesMax) call.requestBytesMax = bytesMax
    return true
  }

  /**
   * Ends the calls that are no longer authentic. The broker itself ends those that have lost a
   * permission.
   * @param userName undefined for all users
   */
  recheck(connection: CallConnection, userName: string | undefined): void {
    for (const call of [...connection.calls()]) {
      if (userName !== undefined && call.credentials?.user !== userName) continue
      const rejection = this.#authenticate(call, this.#callers.find(call.peer, call.credentials))
      if (rejection === undefined) continue
      // A status would wait behind the response.
      if (call.unsentBytes > 0) call.reset(rejection.message)
      else reject(call, rejection)
    }
  }

  #rejectionOf(call: Call, caller: Caller): Status | undefined {
    if (!call.connection.account.mayOpenCall) return NO_ROOM
    return this.#authenticate(call, caller)
  }

  #authenticate(call: Call, caller: Caller): Status | undefined {
    if (call.method.isHealth) return undefined
    try {
      caller.admit(call.method.name)
      return undefined
    } catch (error) {
      return this.#broker.statusOf(error)
    }
  }
}

/** Clients ignore a status inside a telemetry stream, so that fails as a whole. */
export function reject(call: Call, status: Status): void {
  const { isHealth, name } = call.method
  if (isHealth || name === 'Telemetry') call.fail(grpcStatusOf(status.code), status.message)
  else call.end([{ status }])
}

function grpcStatusOf(code: Code): GrpcStatus {
  if (code === Code.UNAUTHORIZED) return GrpcStatus.PERMISSION_DENIED
  if (code === Code.UNSUPPORTED) return GrpcStatus.UNIMPLEMENTED
  if (code === Code.TOO_MANY_REQUESTS) return GrpcStatus.RESOURCE_EXHAUSTED
  return code < Code.INTERNAL_SERVER_ERROR ? GrpcStatus.INVALID_ARGUMENT : GrpcStatus.INTERNAL
}
