/** Gives the loads of this process to a loader's thread whose hints lie, see `lying-hints.ts`. */
import { fileURLToPath } from 'node:url'
import { vi } from 'vitest'
import { MIB } from '../../engine/base/units.ts'
import { Loader, loader } from '../../workers/read/loader.ts'
import type { SeededRandom } from './seeded-random.ts'

const urlOf = (path: string): string => JSON.stringify(new URL(path, import.meta.url))

/** A failure of the thread fails the load, so that the pool cannot hide it. */
export async function lyingLoader(random: SeededRandom): Promise<Disposable> {
  const script = `
    import { lyingHints } from ${urlOf('lying-hints.js')}
    import { SeededRandom } from ${urlOf('seeded-random.js')}
    lyingHints(new SeededRandom(${random.below(2 ** 31)}))
    await import(${urlOf('../../workers/read/load-worker.js')})`
  const lying = new Loader(new URL(`data:text/javascript,${encodeURIComponent(script)}`))
  const onThreadFailure = (failure: Error): never => {
    throw failure
  }
  // A large load starts the thread, even beyond a file's end. That then gets the small ones too.
  const path = fileURLToPath(import.meta.url)
  await lying.load([{ path, ranges: [0, 8 * MIB] }], { onThreadFailure })
  return vi
    .spyOn(loader, 'load')
    .mockImplementation((files, listeners) => lying.load(files, { ...listeners, onThreadFailure }))
}
