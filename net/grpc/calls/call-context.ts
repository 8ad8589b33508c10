import type { Clients, Origin } from '../clients/clients.ts'
import type { MissedResponses } from '../clients/missed-responses.ts'
import type { TelemetryParts } from '../clients/telemetry-stream.ts'
import type { Links } from '../forwarding/links.ts'
import type { MissedChanges } from '../forwarding/missed-changes.ts'
import type { SpreadClients } from '../forwarding/spread-clients.ts'
import type { Credentials } from '../operations.ts'
import type { Call } from '../transport/call.ts'
import type { Wait } from '../wait.ts'
import type { BrokerEndpoints } from './broker-endpoints.ts'

export interface ServiceParts extends TelemetryParts {
  readonly brokerEndpoints: BrokerEndpoints
  readonly clients: Clients
  readonly links: Links
  readonly missedChanges: MissedChanges
  readonly spread: SpreadClients
  readonly missed: MissedResponses
  /** All receives in progress. */
  readonly waits: Map<Wait, Call>
}

/** One call, and who has made it. */
export interface CallContext extends Origin {
  readonly credentials: Credentials | undefined
  readonly call: Call
}
