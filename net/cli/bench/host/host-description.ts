import { readFileSync, realpathSync } from 'node:fs'
// oxlint-disable-next-line no-restricted-imports -- a report names the machine, not a budget
import { cpus, release, totalmem } from 'node:os'
import process from 'node:process'
import { GIB } from '../../../../engine/base/units.ts'
import { OtherLoad } from './other-load.ts'

/** Hardware and software of a host. It has no names or addresses, so that it can be shared. */
export interface Host {
  /** Those that this process may use, by its affinity and its CPU quota. */
  readonly cores: number
  readonly processor: string
  readonly memoryGib: number
  readonly kernel: string
  /** Type and mount options of the file system that holds the data. */
  readonly fileSystem: string
  readonly node: string
  readonly agena: string
}

/** Options that name directories, as those of overlayfs do. */
const PATH_OPTION = /=.*\//

export function describeHost(directory: string): Host {
  const manifest = new URL('../../../../../package.json', import.meta.url)
  return {
    cores: new OtherLoad([]).coreCount,
    processor: cpus()[0]?.model ?? 'unknown',
    memoryGib: Math.round(totalmem() / GIB),
    kernel: release(),
    fileSystem: fileSystemOf(realpathSync(directory), readFileSync('/proc/self/mounts', 'utf8')),
    node: process.versions.node,
    agena: String(JSON.parse(readFileSync(manifest, 'utf8')).version),
  }
}

/** The innermost mount that holds `path`. @param mounts in the format of fstab(5) */
export function fileSystemOf(path: string, mounts: string): string {
  let found = { length: -1, text: 'unknown' }
  for (const line of mounts.split('\n')) {
    const [, escaped, type, options] = line.split(' ')
    if (escaped === undefined || options === undefined) continue
    const point = escaped.replace(/\\([0-7]{3})/g, (_, octal: string) => {
      return String.fromCharCode(Number.parseInt(octal, 8))
    })
    const isInside = point === '/' || `${path}/`.startsWith(`${point}/`)
    if (!isInside || point.length < found.length) continue
    const shown = options.split(',').filter((option) => !PATH_OPTION.test(option))
    found = { length: point.length, text: `${type} (${shown.join(', ')})` }
  }
  return found.text
}
