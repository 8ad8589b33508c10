/**
 * Long work on streams is a generator. It yields after a fraction of a millisecond or a block of a
 * file, and for each call that waits for the disk. Its driver decides when the event loop gets a
 * turn, and throws the errors of those calls into it.
 */

export type DiskCall =
  | { readonly kind: 'flush-log'; readonly offset: number }
  | { readonly kind: 'sync'; readonly fd: number }
  | { readonly kind: 'sync-folder'; readonly path: string }
  | { readonly kind: 'rename'; readonly from: string; readonly to: string }
  | { readonly kind: 'unlink'; readonly path: string }

export type Steps<Result = void> = Generator<DiskCall | undefined, Result, undefined>

/** Number of rows, units or records between two yields. */
export const STEP_COUNT = 512
