/** The file system under a store, in bytes. */
export interface DiskSpace {
  readonly totalBytes: number
  /** Free bytes, including those reserved for the superuser. */
  readonly freeBytes: number
  /** Free bytes that this process may use. */
  readonly availableBytes: number
  /** `type` is the `f_type` of Linux. @default overwrites whole pages in place */
  readonly format?: {
    readonly type: number
    readonly blockBytes: number
    readonly inodeCount: number
  }
}

const PERCENTS = 100

/**
 * The share in use in whole percents, rounded up. Space reserved for the superuser counts as
 * neither used nor usable (UtilAll.getDiskPartitionSpaceUsedPercent).
 * @param reservedBytes blocks that the log has reserved and not written yet; they count as free
 */
export function diskUsedPercent(space: DiskSpace, reservedBytes = 0): number {
  const usableBytes = Math.max(1, space.totalBytes - space.freeBytes + space.availableBytes)
  const usedBytes = Math.max(0, space.totalBytes - space.freeBytes - reservedBytes)
  return Math.ceil((usedBytes * PERCENTS) / usableBytes)
}
