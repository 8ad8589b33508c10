import type { EpochStart } from '../../controller/log-epochs.ts'
import type { GroupView } from '../../controller/replica-rules.ts'
import type { MasterGreeting } from './epoch-frames.ts'

/** The part of a group with a controller that its slaves need. */
export interface ElectedGroup {
  /** Id of this broker. */
  readonly id: number
  readonly view: GroupView
  /** `host:port` of the master for clients; empty while there is none, or this is it. */
  readonly masterAddress: string
  /** Who wrote which part of this log. */
  readonly epochs: { begin(epoch: EpochStart): void }
  /** How far this log holds confirmed messages. It is never cut before that. */
  readonly confirmed: { readonly offset: number; raise(offset: number): void }
  /** Tells the controllers that the present master lacks confirmed messages. */
  objectToMaster(): void
  /**
   * The offset up to which the log of a slave equals its master's.
   * @param endOffset of this log
   * @returns undefined when this broker must not follow that master
   */
  sharedEnd(endOffset: number, greeting: MasterGreeting, isAgena: boolean): number | undefined
}
