/** Sees the bytes of each write that has succeeded. They are valid only during the call. */
export type WriteObserver = (physicalOffset: number, bytes: Buffer, lengthBytes: number) => void

/** By commit log. This is not a member, because the log's type is public. */
export const writeObservers = new WeakMap<object, WriteObserver>()
