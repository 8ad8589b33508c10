/**
 * The source of all seeds, and of all choices between expensive variations. They are fixed, so the
 * same code gets the same tests. The suite `explore` tries others by setting `AGENA_ROTATION`.
 */
import { isLong } from './crash-lane.ts'

const DEFAULT_ROTATION = 204_801_986

/** The number from which all seeds and variations follow. */
export function rotation(): number {
  return integerOf('AGENA_ROTATION') ?? DEFAULT_ROTATION
}

/** The seed of a random test, or the first of its seeds. `AGENA_SEED` repeats a printed one. */
export function firstSeed(): number {
  return integerOf('AGENA_SEED') ?? rotation()
}

/**
 * `count` of the expensive variations of one claim, or all of them with `--long`. Each variation
 * must test the claim by itself.
 */
export function rotating<T>(variations: readonly T[], count = 1): T[] {
  if (isLong || count >= variations.length) return [...variations]
  return Array.from(
    { length: count },
    (_, at) => variations[(rotation() + at) % variations.length]!,
  )
}

/** Whether this is `.ci/run` without `--full`. */
export function isGate(): boolean {
  return process.env['AGENA_GATE'] === '1'
}

/** Variations that the gate leaves out, because another one tests the same guarantee. */
export function unlessGate<T>(...variations: T[]): T[] {
  return isGate() ? [] : variations
}

function integerOf(variable: string): number | undefined {
  const text = process.env[variable]
  if (text === undefined) return undefined
  if (!/^\d{1,15}$/.test(text)) throw new Error(`${variable}=${text} is not a non-negative integer`)
  return Number(text)
}
