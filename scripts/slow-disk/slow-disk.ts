/**
 * A disk with the latency of a cloud volume, for tests and benchmarks:
 *
 *     ext4 or XFS ── loop device ── slow-file.c (FUSE) ── sparse image
 *
 * Up to 64 requests overlap. Unlike a cloud volume, it limits reads and writes separately, and
 * takes CPU time of this machine.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { packageRoot } from '../package-root.ts'

const SOURCE = join(packageRoot, 'scripts/slow-disk/slow-file.c')
const FUSE_HEADERS = '/usr/include/fuse3'
/** The unit of the kernel's statistics, on any device. */
const SECTOR_BYTES = 512

/** A read counts once for each 256 KiB. */
export interface ReadLimits {
  readonly requestsPerSecond: number
  readonly bytesPerSecond: number
}

const UNLIMITED: ReadLimits = {
  requestsPerSecond: Number.POSITIVE_INFINITY,
  bytesPerSecond: Number.POSITIVE_INFINITY,
}

export interface SlowDiskOptions {
  /** @default none */
  readonly readLimits?: ReadLimits | undefined
  /** Added to each read, write and flush. @default 1 */
  readonly latencyMs?: number
  /** Instead of that, for a flush. A cloud volume has no cache to flush. @default `latencyMs` */
  readonly flushLatencyMs?: number
  /** @default no limit */
  readonly writtenBytesPerSecond?: number
  /** @default ext4 */
  readonly fileSystem?: 'ext4' | 'xfs'
  /** The device's `read_ahead_kb`. @default 128, as Linux gives an SSD */
  readonly readAheadKib?: number | undefined
  /** @default 16 */
  readonly gibibytes?: number
  /** The image's place. On a tmpfs, no real disk adds latency. @default the temporary folder */
  readonly parent?: string
}

const run = (command: string, ...words: string[]): string =>
  execFileSync(command, words, { encoding: 'utf8', stdio: 'pipe' }).trim()

/** Why tests with this disk are skipped, for their name; empty if they can run. */
export function whyNoSlowDisk(): string {
  const canCompile = existsSync(FUSE_HEADERS) && spawnSync('cc', ['--version']).status === 0
  if (!canCompile) return ' (skipped without gcc and libfuse3-dev)'
  const hasDevices = existsSync('/dev/fuse') && spawnSync('losetup', ['--find']).status === 0
  return hasDevices && process.getuid?.() === 0
    ? ''
    : ' (skipped without the right to mount images)'
}

export class SlowDisk implements Disposable {
  /** Where it is mounted. */
  readonly path: string
  readonly #folder: string
  readonly #device: string
  /** A loop device keeps its read-ahead from one use to the next. */
  #formerAheadSectors: string | undefined

  constructor(options: SlowDiskOptions = {}) {
    const { gibibytes = 16, parent = tmpdir(), readAheadKib = 128 } = options
    this.#folder = mkdtempSync(join(parent, 'agena-slow-disk-'))
    this.path = join(this.#folder, 'disk')
    try {
      const image = join(this.#folder, 'image')
      run('truncate', '-s', `${gibibytes}G`, image)
      if (options.fileSystem === 'xfs') run('mkfs.xfs', '-q', image)
      else run('mkfs.ext4', '-q', '-m0', '-b4096', image)
      this.#device = this.#mount(image, options)
      this.#formerAheadSectors = run('blockdev', '--getra', this.#device)
      run('blockdev', '--setra', `${(readAheadKib * 1024) / SECTOR_BYTES}`, this.#device)
    } catch (error) {
      this[Symbol.dispose]()
      throw error
    }
  }

  /** The reads that the device has completed. Only the difference of two calls has a meaning. */
  reads(): { readonly requests: number; readonly bytes: number } {
    const statistics = readFileSync(`/sys/block/${basename(this.#device)}/stat`, 'latin1')
    const [requests, , sectors] = statistics.trim().split(/\s+/)
    return { requests: Number(requests), bytes: Number(sectors) * SECTOR_BYTES }
  }

  [Symbol.dispose](): void {
    const sectors = this.#formerAheadSectors
    this.#formerAheadSectors = undefined
    if (sectors !== undefined) spawnSync('blockdev', ['--setra', sectors, this.#device])
    spawnSync('umount', ['--lazy', this.path])
    rmSync(this.#folder, { recursive: true, force: true })
  }

  /** Each layer is detached at once, so that the kernel removes it with the one above it. */
  #mount(image: string, options: SlowDiskOptions): string {
    const { latencyMs = 1, flushLatencyMs = latencyMs, readLimits = UNLIMITED } = options
    const { writtenBytesPerSecond = Number.POSITIVE_INFINITY, fileSystem } = options
    const program = join(this.#folder, 'slow-file')
    const file = join(this.#folder, 'slow-image')
    run('cc', '-O2', `-I${FUSE_HEADERS}`, '-o', program, SOURCE, '-lfuse3')
    writeFileSync(file, '')
    mkdirSync(this.path)
    const latencies = [latencyMs, flushLatencyMs].map((ms) => Math.round(ms * 1_000))
    const rates = [readLimits.requestsPerSecond, readLimits.bytesPerSecond, writtenBytesPerSecond]
    run(program, image, file, ...[...latencies, ...rates].map(String))
    using _file = { [Symbol.dispose]: () => run('umount', '--lazy', file) }
    // Without direct I/O, a loop device makes one request at a time.
    const device = run('losetup', '--direct-io=on', '--find', '--show', file)
    using _device = { [Symbol.dispose]: () => run('losetup', '--detach', device) }
    run('mount', '-o', fileSystem === 'xfs' ? 'defaults' : 'noinit_itable', device, this.path)
    return device
  }
}
