import { fileURLToPath } from 'node:url'
import type { LoadTimes } from '../loads/bench-command.ts'
import { runForJson } from '../loads/child-report.ts'
import type { Sample } from '../measures/metrics.ts'
import type { SendShape } from '../row.ts'
import type { Server, ServerName } from '../sides/server.ts'

/** Argument of stream-peer.ts. */
export interface StreamRequest extends SendShape, LoadTimes {
  readonly server: ServerName
  readonly address: string
  readonly pid: number
}

/** Sends the realistic mix to Redis or Kafka, from a process of its own. */
export function measureStreams(
  server: Server,
  shape: SendShape,
  times: LoadTimes,
): Promise<Sample> {
  const place = { server: server.name, address: server.broker, pid: server.brokerPid }
  const request: StreamRequest = { ...shape, ...times, ...place }
  const program = fileURLToPath(new URL('./stream-peer.js', import.meta.url))
  return runForJson(process.execPath, [program, JSON.stringify(request)])
}
