/** The pause after `failureCount` failures in a row: `firstMs`, doubled each time up to `maxMs`. */
export function backoffMs(failureCount: number, firstMs: number, maxMs: number): number {
  return Math.min(firstMs * 2 ** (failureCount - 1), maxMs)
}
