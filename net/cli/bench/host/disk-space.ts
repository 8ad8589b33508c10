import { GIB, KIB } from '../../../../engine/base/units.ts'
import { diskSpace } from '../../../../engine/file/plain-calls.ts'
import { LoadError } from '../../load/errors.ts'
import { formatValue } from '../page/chart.ts'

/** Free space that a run can fill. */
export interface DiskSpace {
  readonly place: string
  readonly usableBytes: number
  /** The part of the disk that a run may fill it to. */
  readonly usedRatioMax: number
}

/** Above this, a broker rejects messages (`diskSpaceWarningLevelRatio`). */
const REJECTING_RATIO = 0.9
/** Enough for other programs, however large the local disk is. */
const LEFT_BYTES_MAX = 4 * GIB
/** Above this, a broker deletes its oldest messages (`diskSpaceCleanForciblyRatio`). */
const DELETING_RATIO = 0.85
/** As in `Total : 1.5 TiB, Free : 700.2 GiB.` */
const CAPACITY = /Total : ([\d.]+) (?:([KMGTPE])i)?B, Free : ([\d.]+) (?:([KMGTPE])i)?B/

export function localSpace(directory: string): DiskSpace {
  const { totalBytes, freeBytes, availableBytes } = diskSpace(directory)
  const capacityBytes = totalBytes - freeBytes + availableBytes
  const leftBytes = Math.min(capacityBytes * (1 - REJECTING_RATIO), LEFT_BYTES_MAX)
  const usedRatioMax = 1 - leftBytes / capacityBytes
  return { place: directory, usableBytes: availableBytes - leftBytes, usedRatioMax }
}

/** The space of a broker by its runtime information; undefined if that does not show it. */
export function brokerSpace(
  address: string,
  runtime: ReadonlyMap<string, string>,
): DiskSpace | undefined {
  const found = CAPACITY.exec(runtime.get('commitLogDirCapacity') ?? '')
  if (found === null) return undefined
  const [, total, totalPrefix, free, freePrefix] = found
  const totalBytes = bytesOf(total, totalPrefix)
  const usedBytes = totalBytes - bytesOf(free, freePrefix)
  // The broker's own ratio leaves out the blocks that are reserved for root.
  const ratio = Number(runtime.get('commitLogDiskRatio'))
  const capacityBytes =
    ratio > 0 && usedBytes > 0 ? Math.min(totalBytes, usedBytes / ratio) : totalBytes
  const usableBytes = capacityBytes * DELETING_RATIO - usedBytes
  return { place: `the broker ${address}`, usableBytes, usedRatioMax: DELETING_RATIO }
}

/** @throws {LoadError} `LOAD_DISK_SHORT` */
export function assertSpace(space: DiskSpace, neededBytes: number): void {
  const { place, usableBytes, usedRatioMax } = space
  if (usableBytes >= neededBytes) return
  const [needed, usable] = [neededBytes, Math.max(0, usableBytes)].map((bytes) => {
    return formatValue('bytes', bytes)
  })
  const message =
    `the run needs about ${needed}, but ${place} has only ${usable} until its disk is ` +
    `${Number((100 * usedRatioMax).toFixed(1))} % full: use another disk, or a shorter --duration`
  throw new LoadError('LOAD_DISK_SHORT', message)
}

function bytesOf(number: string | undefined, prefix: string | undefined): number {
  return Number(number) * KIB ** (prefix === undefined ? 0 : 1 + 'KMGTPE'.indexOf(prefix))
}
