/** The schedule in which every case of every operation and fault takes effect, and its proof. */
import { SeededRandom } from '../../helpers/seeded-random.ts'
import type { Operation, Values } from './capability.ts'
import {
  formatStep,
  type Operations,
  OVERLAP_PERCENT,
  parseSchedule,
  type Step,
} from './schedule.ts'

/** An election or a busy machine can keep a step from taking effect. */
const ATTEMPT_COUNT_MAX = 4
/** Consumers may repeat messages until all members agree, so their rules need agreements. */
const FAULTS_PER_AGREEMENT = 8

/** An operation, with the values that a step must have. */
interface Case {
  readonly name: string
  readonly values: Partial<Values>
  readonly operation: Operation
}

/** The cases that none of the steps covers, as in `stop signal=SIGTERM`. */
export function uncovered(operations: Operations, effective: readonly Step[]): string[] {
  return casesOf(operations)
    .filter((one) => !isCovered(one, effective))
    .map(({ name, values }) => formatStep({ name, chosen: values as Values, overlaps: false }))
}

/**
 * First all operations, so that the first fault meets every kind of state. Then the faults, in the
 * order of their declaration, with all operations dealt out between them once more: there, a fault
 * follows each one before other steps overwrite what it did.
 * @param effective grows as the steps run. A step without effect is repeated.
 */
export function* coveringSchedule(
  seed: number,
  operations: Operations,
  effective: readonly Step[],
): Generator<Step> {
  const random = new SeededRandom(seed)
  const cases = casesOf(operations)
  const others = cases.filter(({ operation }) => operation.isFault !== true)
  const faults = cases.filter(({ operation }) => operation.isFault && !operation.isExclusive)

  function* stepsOf({ name, values, operation }: Case, overlaps = false): Generator<Step> {
    for (let attempt = 0; attempt < ATTEMPT_COUNT_MAX; attempt += 1) {
      const chosen = Object.fromEntries(
        Object.entries(operation.choices).map(([key, all]) => [
          key,
          values[key] ?? random.pick(all),
        ]),
      )
      const step = { name, chosen, overlaps }
      yield* parseSchedule(operation.preparation ?? '', operations, chosen)
      yield step
      if (overlaps || effective.includes(step)) return
    }
  }

  const needsFault = ({ operation }: Case): boolean => {
    const preparation = parseSchedule(operation.preparation ?? '', operations)
    return preparation.some(({ name }) => operations.get(name)!.isFault)
  }
  for (const other of others) if (!needsFault(other)) yield* stepsOf(other)
  for (const other of others) if (needsFault(other)) yield* stepsOf(other)
  const deck = shuffled(others, random)
  for (const [at, fault] of faults.entries()) {
    const overlaps = random.below(100) < OVERLAP_PERCENT
    if (!isCovered(fault, effective)) yield* stepsOf(fault, overlaps)
    const hand = deck.splice(0, Math.ceil(deck.length / (faults.length - at)))
    for (const other of hand) yield* stepsOf(other)
    const isLast = at === faults.length - 1
    if (isLast || (at + 1) % FAULTS_PER_AGREEMENT === 0) yield* parseSchedule('agree', operations)
  }
  for (const one of cases) if (!isCovered(one, effective)) yield* stepsOf(one)
}

function casesOf(operations: Operations): Case[] {
  return [...operations].flatMap(([name, operation]) => {
    return (operation.cases ?? [{}]).map((values) => ({ name, values, operation }))
  })
}

function isCovered({ name, values }: Case, effective: readonly Step[]): boolean {
  const wanted = Object.entries(values)
  return effective.some((step) => {
    return step.name === name && wanted.every(([key, value]) => step.chosen[key] === value)
  })
}

function shuffled<T>(items: readonly T[], random: SeededRandom): T[] {
  const rest = [...items]
  return items.flatMap(() => rest.splice(random.below(rest.length), 1))
}
