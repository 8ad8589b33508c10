import type { Side } from '../cluster.ts'

/** Pair of client and broker. */
export interface Column {
  /** gaps.json names a column as `CLIENT-BROKER`, whether it is secured or not. */
  readonly name: string
  readonly client: Side
  readonly broker: Side
  /** The broker enforces access control and TLS. Each scenario has a Normal user of its own. */
  readonly isSecured?: boolean
}

/** Apache RocketMQ's client and broker, with which the other columns are compared. */
export const control: Column = { name: 'java-java', client: 'java', broker: 'java' }

export const columns: readonly Column[] = [
  { name: 'java-agena', client: 'java', broker: 'agena' },
  { name: 'agena-java', client: 'agena', broker: 'java' },
  { name: 'agena-agena', client: 'agena', broker: 'agena' },
]

export const securedColumns: readonly Column[] = [
  { name: 'java-secured', client: 'java', broker: 'agena', isSecured: true },
  { name: 'agena-secured', client: 'agena', broker: 'agena', isSecured: true },
]
