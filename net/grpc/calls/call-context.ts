import type { Clients, Origin } from '../clients/clients.ts'
import type { MissedResponses } from '../clients/missed-responses.ts'
import type { TelemetryParts } from '../clients/telemetry-stream.ts'
import type { Caller } from '../thread/broker-link.ts'
import type { Call } from '../transport/call.ts'

export interface ServiceParts extends TelemetryParts {
  readonly clients: Clients
  readonly missed: MissedResponses
}

/** One call, and who has made it. */
export interface CallContext extends Caller, Origin {
  readonly call: Call
}
