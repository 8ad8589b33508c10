import type { Mutant } from './mutant.ts'

/** Faults that only show when a broker is killed. */
export const KILL_MUTANTS: readonly Mutant[] = []
