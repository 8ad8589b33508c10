/** What Linux tells in `/sys` about the disk of a file system. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { systemErrorCode } from '../base/errors.ts'
import { KIB } from '../base/units.ts'

/**
 * The folder of the whole disk, also for a partition.
 * @param dev the field of `stat`
 * @returns undefined without a block device, as on NFS, tmpfs, Btrfs and ZFS
 */
export function diskFolderOf(dev: bigint): string | undefined {
  const link = `/sys/dev/block/${majorOf(dev)}:${minorOf(dev)}`
  if (!existsSync(link)) return undefined
  const device = realpathSync(link)
  return existsSync(join(device, 'partition')) ? dirname(device) : device
}

/** The disk's `read_ahead_kb`, in bytes; undefined where the system does not tell. */
export function readAheadBytesOf(dev: bigint): number | undefined {
  try {
    const folder = diskFolderOf(dev)
    if (folder === undefined) return undefined
    return Number(readFileSync(join(folder, 'queue', 'read_ahead_kb'), 'latin1')) * KIB
  } catch (error) {
    // A sandbox may hide a part of `/sys`.
    if (systemErrorCode(error) === undefined) throw error
    return undefined
  }
}

/** The C library's `gnu_dev_major`: 12 bits of the device number, and 20 higher ones. */
function majorOf(dev: bigint): bigint {
  return ((dev >> 8n) & 0xfffn) | ((dev >> 32n) & 0xfffff000n)
}

function minorOf(dev: bigint): bigint {
  return (dev & 0xffn) | ((dev >> 12n) & 0xffffff00n)
}
