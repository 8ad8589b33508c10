import type { StoreErrorCode } from '../../engine/base/errors.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import type { CopiedLog } from './log-copy.ts'

/** Words that the event loop writes for the thread of a backup. */
export const BackupWord = {
  /** 1 when the backup should stop. */
  STOP: 0,
  /** The response to `end-wanted`; -1 until then. */
  END_OFFSET: 1,
} as const

export interface BackupSetup {
  readonly layout: StoreLayout
  readonly target: string
  readonly leftOut: readonly string[]
  readonly words: BigInt64Array
  /** Whether the event loop knows the end of the log. */
  readonly hasWriter: boolean
}

export type BackupOutcome =
  | { readonly kind: 'copied'; readonly log: CopiedLog }
  | {
      readonly kind: 'failed'
      readonly code: StoreErrorCode
      readonly message: string
      /** An error loses its `code` between threads, so its fields travel beside it. */
      readonly cause: { readonly message: string; readonly fields: object } | undefined
    }

export type FromBackup =
  | { readonly kind: 'end-wanted' | 'segments-opened' }
  | { readonly kind: 'progress'; readonly doneBytes: number; readonly totalBytes: number }
  | BackupOutcome
