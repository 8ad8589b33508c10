import { rotating } from '../../helpers/rotation.ts'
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

const javaOnAgena: Column = { name: 'java-agena', client: 'java', broker: 'agena' }
const agenaOnJava: Column = { name: 'agena-java', client: 'agena', broker: 'java' }
const agenaOnAgena: Column = { name: 'agena-agena', client: 'agena', broker: 'agena' }
const javaSecured: Column = { ...javaOnAgena, name: 'java-secured', isSecured: true }
const agenaSecured: Column = { ...agenaOnAgena, name: 'agena-secured', isSecured: true }

/** The columns of the manual's table. */
export const columns: readonly Column[] = [javaOnAgena, agenaOnJava, agenaOnAgena]

/**
 * The columns of a scenario: all three pairs, one of them secured. Which one changes from each
 * scenario to the next, and with the commit. With `--long`, both pairs run in both ways.
 */
export function columnsOf(scenarioIndex: number): readonly Column[] {
  const choices = [
    [javaOnAgena, agenaSecured],
    [javaSecured, agenaOnAgena],
  ]
  return [agenaOnJava, ...rotating(scenarioIndex % 2 === 0 ? choices : choices.toReversed()).flat()]
}
