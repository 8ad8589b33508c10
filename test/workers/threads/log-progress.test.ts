/**
 * A promise of LogProgress settles as soon as its offset is reached, or cannot be reached any more.
 */
import { describe, expect, it } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { LogProgress } from '../../../workers/threads/log-progress.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const FAILURE = new StoreError('STORE_IO_FAILED', 'the disk failed')

/** A store whose offsets are set by the test. */
class FakeStore {
  readonly log = {
    appendedOffset: 0,
    writtenOffset: 0,
    refusal: undefined as StoreError | undefined,
  }
  flushedOffset = 0
  reputOffset = 0
  isFlushing = true
  isBuilding = true
  readonly building = { awaitsFlush: false }
  wantedFlushOffset = 0
  isReputWanted = false
  readonly progress = new LogProgress(this)

  wantFlush(offset: number): void {
    this.wantedFlushOffset = offset
  }

  wantReput(seenOffset: number): boolean {
    this.isReputWanted = true
    return this.reputOffset <= seenOffset
  }

  append(offset: number): void {
    this.log.appendedOffset = offset
  }

  write(): void {
    this.log.writtenOffset = this.log.appendedOffset
    this.progress.onWritten(this.log.writtenOffset)
  }

  rollBack(): void {
    this.log.appendedOffset = this.log.writtenOffset
    this.progress.onRolledBack(this.log.writtenOffset, FAILURE)
  }

  /** The flush thread reports only requested flushes. */
  flush(): void {
    this.flushedOffset = this.log.writtenOffset
    if (this.wantedFlushOffset > 0) this.progress.onFlushed(this.flushedOffset)
  }

  /** The reput thread reports once for each request. */
  build(offset: number): void {
    this.reputOffset = offset
    if (!this.isReputWanted) return
    this.isReputWanted = false
    this.progress.onReput()
  }

  refuse(): void {
    this.log.refusal = FAILURE
    this.progress.onReadOnly(FAILURE)
  }
}

/** State of a promise: `waiting`, `reached` or the code of its error. */
function stateOf(wait: Promise<void>): Promise<string> {
  const outcome = wait.then(
    () => 'reached',
    (error: StoreError) => error.code,
  )
  const later = new Promise<string>((resolve) => setImmediate(() => resolve('waiting')))
  return Promise.race([outcome, later])
}

describe('whenWritten', () => {
  it('resolves with the write that covers it, and rejects with one that fails', async () => {
    const store = new FakeStore()
    store.append(10)
    const first = store.progress.whenWritten(10)
    expect(await stateOf(first)).toBe('waiting')
    store.write()
    expect(await stateOf(first)).toBe('reached')
    store.append(20)
    const second = store.progress.whenWritten(20)
    store.rollBack()
    expect(await stateOf(second)).toBe('STORE_IO_FAILED')
    expect(await stateOf(store.progress.whenWritten(10))).toBe('reached')
  })
})

describe('whenFlushed', () => {
  it('asks for the flush once the offset is written', async () => {
    const store = new FakeStore()
    store.append(10)
    const flushed = store.progress.whenFlushed(10)
    expect(store.wantedFlushOffset).toBe(0)
    store.write()
    expect(store.wantedFlushOffset).toBe(10)
    store.flush()
    expect(await stateOf(flushed)).toBe('reached')
  })

  it('keeps waiting in a read-only store only while the flush thread runs', async () => {
    const store = new FakeStore()
    store.append(10)
    store.write()
    const flushed = store.progress.whenFlushed(10)
    store.refuse()
    expect(await stateOf(flushed)).toBe('waiting')
    store.isFlushing = false
    store.refuse()
    expect(await stateOf(flushed)).toBe('STORE_IO_FAILED')
    expect(await stateOf(store.progress.whenFlushed(10))).toBe('STORE_IO_FAILED')
  })
})

describe('whenBuilt', () => {
  it('follows reput until its own offset is reached', async () => {
    const store = new FakeStore()
    store.append(10)
    store.write()
    const [five, ten] = [store.progress.whenBuilt(5), store.progress.whenBuilt(10)]
    store.build(5)
    expect(await Promise.all([stateOf(five), stateOf(ten)])).toEqual(['reached', 'waiting'])
    store.build(10)
    expect(await stateOf(ten)).toBe('reached')
  })

  it('waits for new messages, but not in a store that takes none', async () => {
    const store = new FakeStore()
    store.append(10)
    store.write()
    const [old, next] = [store.progress.whenBuilt(10), store.progress.whenBuilt(11)]
    store.refuse()
    expect(await Promise.all([stateOf(old), stateOf(next)])).toEqual(['waiting', 'STORE_IO_FAILED'])
    store.build(10)
    expect(await stateOf(old)).toBe('reached')
  })

  it('does not wait for messages that were taken back', async () => {
    const store = new FakeStore()
    store.append(10)
    const built = store.progress.whenBuilt(10)
    store.rollBack()
    expect(await stateOf(built)).toBe('reached')
  })
})

it('leaves no promise pending, whatever happens until the threads end (seeded)', async () => {
  const random = new SeededRandom(31)
  for (let round = 0; round < 500; round += 1) {
    const store = new FakeStore()
    const { log, progress } = store
    const states: string[] = []
    const watch = (wait: Promise<void>, hasCome: () => boolean): void => {
      const index = states.push('waiting') - 1
      wait.then(
        () => {
          states[index] = hasCome() ? 'reached' : 'too early'
        },
        () => {
          states[index] = 'rejected'
        },
      )
    }
    const built: { offset: number }[] = []
    const events = [
      () => store.append(log.appendedOffset + 1 + random.below(5)),
      () => store.write(),
      () => {
        // The messages do not exist any more, so no promise waits for them.
        for (const one of built) one.offset = Math.min(one.offset, log.writtenOffset)
        store.rollBack()
      },
      () => store.flush(),
      () => {
        const newBytes = log.writtenOffset - store.reputOffset
        store.build(store.reputOffset + random.below(newBytes + 1))
      },
      () => {
        const offset = random.below(log.appendedOffset + 1)
        const toBuild = { offset }
        built.push(toBuild)
        watch(progress.whenWritten(offset), () => log.writtenOffset >= offset)
        watch(progress.whenFlushed(offset), () => store.flushedOffset >= offset)
        watch(progress.whenBuilt(offset), () => store.reputOffset >= toBuild.offset)
      },
    ]
    for (let step = 0; step < 40; step += 1) {
      random.pick(events)()
      await Promise.resolve()
    }
    progress.end(FAILURE)
    await new Promise((resolve) => setImmediate(resolve))
    expect(states, `round ${round}`).not.toContain('waiting')
    expect(states, `round ${round}`).not.toContain('too early')
  }
})
