import type { Mutant } from './mutant.ts'

/** Faults that only a group of replicas shows. */
export const CLUSTER_MUTANTS: readonly Mutant[] = []
