/** The interface by which a part of the broker adds its operations and rules to the test. */
import type { Member } from './servers/member.ts'

export type Value = string | number | boolean
export type Values = Readonly<Record<string, Value>>

/** A kind of step. It must work after any other steps, so that a schedule can be shortened. */
export interface Operation<Chosen extends Values = Values> {
  /** Frequency in schedules, relative to other operations or to other faults. */
  readonly weight: number
  /** Faults run one at a time, but may overlap the operations after them. @default false */
  readonly isFault?: boolean
  /** Whether a fault must not overlap other steps. @default false */
  readonly isExclusive?: boolean
  /** The values that each parameter can have. */
  readonly choices: { readonly [Name in keyof Chosen]: readonly Chosen[Name][] }
  /** Values with which it has to take effect in each run of CI. @default once, with any values */
  readonly cases?: readonly Partial<NoInfer<Chosen>>[]
  /** Steps that give it something to act on. They take their other values from it. @default none */
  readonly preparation?: string
  /** @returns whether it took effect: it found something to act on, and was acknowledged */
  run(chosen: Chosen): Promise<boolean>
}

/** Infers the parameters of an operation from its choices. */
export function operation<const Chosen extends Values>(definition: Operation<Chosen>): Operation {
  return definition
}

export interface Capability {
  readonly operations: Readonly<Record<string, Operation>>
  /** Before the first step. */
  start?(): Promise<void>
  /** Just before each fault: puts requests or messages in flight. */
  beforeFault?(): Promise<void>
  /**
   * One round of the load that `killUnderLoad` interrupts. No check runs meanwhile.
   * @returns whether its requests were acknowledged
   */
  load?(): Promise<boolean>
  /** Safety: compares the master with the model. Called after each election, and at the end. */
  check?(): Promise<void>
  /** After the last step: waits until everything that was deferred has happened. */
  finish?(): Promise<void>
  /** Waits until the state stops changing, with all members running. {@link resume} follows. */
  quiesce?(): Promise<void>
  /** Liveness: the state of a member by name, which has to become the same on all of them. */
  report?(member: Member): Promise<Readonly<Record<string, unknown>>>
  /** All members have given the same reports, and {@link check} has passed. */
  onAgreed?(): Promise<void>
  resume?(): void
  /** Liveness: uses the master. Called while each member leads in turn. */
  exercise?(): Promise<void>
  close?(): Promise<void>
}
