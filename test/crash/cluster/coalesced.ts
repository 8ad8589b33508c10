/**
 * Lets concurrent callers share a request. Each gets the result of one that began after its call.
 */
export function coalesced<T>(request: () => Promise<T>): () => Promise<T> {
  let last: Promise<unknown> = Promise.resolve()
  let next: Promise<T> | undefined
  return () => {
    if (next !== undefined) return next
    next = Promise.allSettled([last]).then(() => {
      next = undefined
      return request()
    })
    last = next
    return next
  }
}
