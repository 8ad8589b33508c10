import type { WorkerOptions } from 'node:worker_threads'
import { usableMemory } from '../../engine/base/host.ts'
import { GIB } from '../../engine/base/units.ts'

/** These threads allocate little, so a small young generation is enough. */
const YOUNG_GENERATION_MIB = 4
/** With a limit of 2 GiB or more, V8 lets more garbage pile up between its collections. */
const OLD_GENERATION_MIB = 2000
/** On a smaller host, V8's own limit is below that. */
const LARGE_HOST_BYTES = 4 * GIB
const IS_COMPILED = import.meta.url.endsWith('.js')

/**
 * URL of a thread's script, by its path in `workers/`. The build puts each, with all that it
 * imports, into one file: a thread that loads dozens of modules takes twice the time to start.
 */
export function threadScript(name: string): URL {
  return new URL(IS_COMPILED ? `../${name}.bundle.js` : `../${name}.ts`, import.meta.url)
}

/** Options of the threads that flush, build and keep house. */
export function storeThreadOptions(name: string): WorkerOptions {
  const isLarge = usableMemory() >= LARGE_HOST_BYTES
  const old = isLarge ? { maxOldGenerationSizeMb: OLD_GENERATION_MIB } : {}
  return {
    name,
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB, ...old },
  }
}
