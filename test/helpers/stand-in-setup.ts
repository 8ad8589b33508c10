/**
 * A setup file of the test runner. Every store that this process opens reads its log through a
 * {@link StandInSource}, and its mappings throw: nothing may read past the source.
 */
import { dirname } from 'node:path'
import { LogSegment } from '../../engine/log/log-segment.ts'
import { ThreadedStore } from '../../workers/store/threaded-store.ts'
import { StandInSource } from './stand-in-source.ts'

/** The runner loads this file again for each test file. */
const IS_SET_UP = Symbol.for('agena.stand-in')

if (!(IS_SET_UP in globalThis)) {
  Reflect.set(globalThis, IS_SET_UP, true)
  /** Of logs with a stand-in. */
  const folders = new Set<string>()
  const open = ThreadedStore.open.bind(ThreadedStore)
  ThreadedStore.open = async (...values) => {
    const store = await open(...values)
    store.reads.source = new StandInSource(store.log)
    folders.add(dirname(store.log.segments.last!.path))
    return store
  }
  const region = Object.getOwnPropertyDescriptor(LogSegment.prototype, 'region')!
  Object.defineProperty(LogSegment.prototype, 'region', {
    get(this: LogSegment) {
      if (folders.has(dirname(this.path))) throw new Error('a mapping was read past the source')
      return region.get!.call(this)
    },
  })
}
