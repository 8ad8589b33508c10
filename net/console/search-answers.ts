/** Something that the search field found. This module has no code. */
export interface Hit {
  readonly kind: 'topic' | 'group' | 'client' | 'message' | 'pending' | 'broker' | 'key' | 'problem'
  readonly text: string
  readonly detail: string
  /** Address in the page. */
  readonly to: string
}
