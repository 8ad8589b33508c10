/** Schedules: their generation from a seed, their text, and the search for a shorter one. */
import { SeededRandom } from '../../helpers/seeded-random.ts'
import type { Operation, Value, Values } from './capability.ts'

const FAULT_COUNT = 2
const OPERATIONS_PER_FAULT_MAX = 14
/** Each seed multiplies each weight by one of these, so that seeds differ in kind. */
const EMPHASES = [0, 1, 1, 1, 3]
/** Chance that a step takes a parameter from the step before, such as its topic. */
const SAME_VALUE_PERCENT = 50
export const OVERLAP_PERCENT = 30
const OVERLAP_MARK = '&'

export interface Step {
  readonly name: string
  readonly chosen: Values
  /** For a fault: the next steps do not wait for it. */
  readonly overlaps: boolean
}

export type Operations = ReadonlyMap<string, Operation>

export function generateSchedule(seed: number, operations: Operations): Step[] {
  const random = new SeededRandom(seed)
  const [faults, others]: [string[], string[]] = [[], []]
  for (const [name, { weight, isFault }] of operations) {
    const tickets = Array.from({ length: weight * random.pick(EMPHASES) }, () => name)
    ;(isFault === true ? faults : others).push(...tickets)
  }
  const latest = new Map<string, Value>()
  const stepOf = (name: string): Step => {
    const { choices, isFault } = operations.get(name)!
    const chosen = Object.entries(choices).map(([parameter, values]) => {
      const before = latest.get(parameter)
      const isSame = random.below(100) < SAME_VALUE_PERCENT
      const value = isSame && values.includes(before!) ? before! : random.pick(values)
      latest.set(parameter, value)
      return [parameter, value]
    })
    const overlaps = isFault === true && random.below(100) < OVERLAP_PERCENT
    return { name, chosen: Object.fromEntries(chosen), overlaps }
  }
  const steps: Step[] = []
  for (let round = 0; round <= FAULT_COUNT; round += 1) {
    if (round > 0 && faults.length > 0) steps.push(stepOf(random.pick(faults)))
    const count = others.length === 0 ? 0 : random.below(OPERATIONS_PER_FAULT_MAX + 1)
    for (let at = 0; at < count; at += 1) steps.push(stepOf(random.pick(others)))
  }
  return steps
}

/** As in `stop target=master signal=SIGKILL &`. */
export function formatStep({ name, chosen, overlaps }: Step): string {
  const values = Object.entries(chosen).map(([parameter, value]) => `${parameter}=${value}`)
  return [name, ...values, ...(overlaps ? [OVERLAP_MARK] : [])].join(' ')
}

/**
 * Reads steps that are separated by `;` or lines. A missing parameter has its value in `defaults`,
 * if it can, or else its first one.
 */
export function parseSchedule(text: string, operations: Operations, defaults: Values = {}): Step[] {
  const lines = text.split(/[;\n]/).filter((line) => line.trim() !== '')
  return lines.map((line) => {
    const [name = '', ...words] = line.trim().split(/\s+/)
    const choices = operations.get(name)?.choices
    if (choices === undefined) throw new Error(`no operation is named ${name}`)
    const chosen = Object.fromEntries(
      Object.entries(choices).map(([key, all]) => [
        key,
        all.find((one) => one === defaults[key]) ?? all[0]!,
      ]),
    )
    for (const word of words.filter((one) => one !== OVERLAP_MARK)) {
      const [parameter = '', given] = word.split('=')
      const value = choices[parameter]?.find((one) => String(one) === given)
      if (value === undefined) throw new Error(`${name} does not take ${word}`)
      chosen[parameter] = value
    }
    return { name, chosen, overlaps: words.includes(OVERLAP_MARK) }
  })
}

/**
 * Removes ever smaller parts of a failing schedule, while it still fails and `hasTime`.
 * @param fails runs a schedule, and returns the steps up to the failure, or undefined without one
 */
export async function shorten<T>(
  failing: readonly T[],
  fails: (steps: readonly T[]) => Promise<readonly T[] | undefined>,
  hasTime: () => boolean,
): Promise<readonly T[]> {
  let shortest = failing
  for (let size = Math.ceil(shortest.length / 2); size > 0;) {
    for (let at = 0; at < shortest.length;) {
      if (!hasTime()) return shortest
      const shorter = await fails(shortest.toSpliced(at, size))
      if (shorter === undefined) at += size
      else shortest = shorter
    }
    size = size === 1 ? 0 : Math.ceil(Math.min(size, shortest.length) / 2)
  }
  return shortest
}
