/** The interface by which the model runs against different sets of servers. */
import type { AdminClient } from '../../../net/client/admin/index.ts'
import type { Timeline } from './model/timeline.ts'
import type { Member } from './servers/member.ts'

/** A time in which one broker process serves the clients. */
export interface Term {
  readonly master: Member
  readonly epoch: number
}

/** Servers that have to look like one broker that sometimes restarts. */
export interface Deployment extends AsyncDisposable {
  readonly members: readonly Member[]
  /** Of the queues that the model has. */
  readonly brokerName: string
  /** Of shards: the reports on which they have to agree. Replicas agree on all. */
  readonly sharedReports?: readonly string[]
  readonly nameServerAddress: string
  readonly admin: AdminClient
  readonly timeline: Timeline
  /** All terms that were seen, oldest first. */
  readonly terms: readonly Term[]
  /** Whether the members run different builds, or will after the next restart. */
  readonly isMixed: boolean
  start(): Promise<void>
  /** Waits until there is a running master. */
  term(): Promise<Term>
  /** Makes a member the master. */
  elect(member: Member): Promise<void>
  /** The offset at which the commit log of a member ends. */
  logEnd(member: Member): Promise<number>
}
