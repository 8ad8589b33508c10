/** Fails single system calls of a store under load. The sweep chooses others at random. */
import { expect, test } from 'vitest'
import type { LoadName } from './fault.ts'
import { canCompile, type Plan, Trials } from './trials.ts'

/** Faults that have done harm, as a plan that `AGENA_FAULT` also takes. */
const KNOWN: readonly (readonly [string, Plan])[] = [
  ['an identity that cannot be looked up', known('library', 'statx', 'agena/identity.json', 5)],
  ['a table that cannot be read', known('broker', 'read', 'config/topics.json', 2)],
  ['a clean stop that cannot be marked', known('library', 'pwrite64', 'agena/making-end.json')],
  ['a queue whose folder cannot be listed', known('library', 'getdents64', 'consumequeue/new-#/#')],
  ['a durable mark that cannot be opened', known('library', 'openat', 'agena/durable')],
  ['a link check in a deleted topic', known('broker', 'readlink', 'consumequeue/passing-#')],
  ['a start that cannot look for streams', known('broker', 'statx', 'agena/stream-ends', 2)],
  ['a checkpoint that cannot be created', known('library', 'ftruncate', 'agena/making-checkpoint')],
]

function known(load: LoadName, call: string, path: string, nth = 1): Plan {
  const place = `./store/${path}`
  return { load, variant: 0, fault: { call, place, nth, error: 'EIO', duration: 'once' } }
}

test.runIf(canCompile)('faults that have done harm no longer do (skipped without cc)', async () => {
  await using trials = new Trials()
  expect(await trials.violationsOf(KNOWN.map(([, plan]) => plan))).toEqual([])
})
