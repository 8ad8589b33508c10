import { statfs } from 'node:fs/promises'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { type DiskSpace, diskUsedPercent } from '../../../engine/file/disk-space.ts'
import { diskSpace } from '../../../engine/file/plain-calls.ts'

/** Usage of the file system that holds a folder. */
export interface DiskUsage extends DiskSpace {
  /** The share in use, see {@link diskUsedPercent}. */
  readonly usedRatio: number
}

const PERCENTS = 100

/** Returns undefined for a missing folder. */
export async function diskUsage(folder: string): Promise<DiskUsage | undefined> {
  try {
    const space = diskSpace(folder, await statfs(folder))
    return { ...space, usedRatio: diskUsedPercent(space) / PERCENTS }
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  }
}
