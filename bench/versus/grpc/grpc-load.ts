import { fileURLToPath } from 'node:url'
import { assert } from '../../../engine/base/assert.ts'
import type { LoadTimes } from '../loads/bench-command.ts'
import { runForJson } from '../loads/child-report.ts'
import type { Sample } from '../measures/metrics.ts'
import type { GrpcWork } from '../row.ts'
import type { Side } from '../sides/side.ts'

/** Argument of grpc-peer.ts. */
export interface GrpcRequest extends LoadTimes {
  readonly work: GrpcWork
  /** `host:port` of the gRPC endpoint, and of the broker's remoting protocol. */
  readonly endpoint: string
  readonly broker: string
  readonly pid: number
}

/** Sends or receives the realistic mix, from a process of its own. */
export function measureGrpc(side: Side, work: GrpcWork, times: LoadTimes): Promise<Sample> {
  const { broker, brokerPid: pid, grpcEndpoint: endpoint } = side
  assert(endpoint !== undefined, 'the side was started with gRPC')
  const request: GrpcRequest = { ...times, work, endpoint, broker, pid }
  const program = fileURLToPath(new URL('./grpc-peer.js', import.meta.url))
  return runForJson(process.execPath, [program, JSON.stringify(request)])
}
