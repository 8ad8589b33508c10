import type { Edit, Mutant } from './mutant.ts'

function mutant(name: string, ...edits: Edit[]): Mutant {
  return { name, edits, test: 'test:slow all-views' }
}

/** Faults that show only when one view of a store is compared with another. */
export const STORE_MUTANTS: readonly Mutant[] = [
  mutant(
    'views-topic-in-reused-buffer',
    {
      path: 'engine/format/repeated-text.ts',
      from: 'readonly #bytes: number[] = []',
      to: '#bytes: Buffer = Buffer.alloc(0)',
    },
    {
      path: 'engine/format/repeated-text.ts',
      from: 'for (let at = 0; at < end - start; at++) this.#bytes[at] = buffer[start + at]!',
      to: 'this.#bytes = buffer.subarray(start, end)',
    },
  ),
  mutant(
    'views-deletion-before-assembly',
    {
      path: 'workers/store/threaded-store.ts',
      from: 'holds: () => !isOwnerReady()',
      to: 'holds: () => isOwnerReady() && !isOwnerReady()',
    },
    {
      // The summary of the deleted log would repair the loss.
      path: 'engine/store/segment-deletion.ts',
      from: 'if (files.exists(segment)) {',
      to: 'if (!files.exists(segment) && startOffset < 0) {',
    },
  ),
  mutant(
    'views-deletion-before-stream-ends',
    {
      path: 'engine/stream/stream-keeper.ts',
      from: `const { table, startOffset } = this.#streams
    yield* ends.save(table, startOffset, isCurrent ? changed : undefined)
    assert(ends.completeOffset >= offset, 'the ends are durable before their segment goes')`,
      to: `assert(changed !== null, 'never fails')
    yield* this.#saveEndsUnlessFull()`,
    },
    {
      path: 'engine/stream/ends-reserve.ts',
      from: 'isDiskFull(error) && this.#release()',
      to: 'isDiskFull(error) && this.#sizeBytes < 0 && this.#release()',
    },
  ),
  mutant('views-export-of-built-part', {
    path: 'net/cli/transfer/export-topic.ts',
    from: 'corruption ? scanned.durableOffset : scanned.endOffset',
    to: 'scanned.durableOffset',
  }),
]
