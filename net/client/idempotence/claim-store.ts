/** Claim of a member on a key that it works on. */
export interface KeyClaim {
  /** Id of the call that works on the key. */
  readonly owner: string
  /** Time after which the claim ends by itself, in milliseconds. */
  readonly claimMs: number
}

/**
 * Result of a claim. `'claimed'`: the caller may do the work. `'busy'`: another owner does it now.
 * `'done'`: it is done already.
 */
export type KeyState = 'claimed' | 'busy' | 'done'

/**
 * Store of the keys that are being worked on or done, for {@link idempotent}. Both methods must be
 * atomic, also between processes, and reject when they do not know.
 */
export interface ClaimStore {
  /** Claims a key that is free, and returns its state. When the owner holds the key already,
   *  its claim is extended. */
  claim(key: string, claim: KeyClaim): Promise<KeyState>
  /** Ends a claim. With `isDone` the key is done from now on, whoever holds it. Otherwise it
   *  becomes free, unless another owner holds it or it is done. */
  settle(key: string, owner: string, isDone: boolean): Promise<void>
}
