import type { Generator } from './generator.ts'

/** The methods of a {@link Generator} that the command can call. */
export type CallName = Exclude<keyof Generator, 'onMessage' | 'onFailure'>

export interface Call {
  readonly id: number
  readonly name: CallName
  readonly parameters: readonly unknown[]
}

export interface Reply {
  readonly id: number
  readonly result?: unknown
  readonly failure?: { readonly code: string; readonly message: string }
}
