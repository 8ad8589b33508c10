import type { WorkerOptions } from 'node:worker_threads'

/** These threads allocate little, so a small young generation is enough. */
const YOUNG_GENERATION_MIB = 4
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
  return {
    name,
    // For scripts that are preloaded into every thread: Node 20 does not tell a thread its name.
    workerData: name,
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB },
  }
}
