import { execFileSync, spawnSync } from 'node:child_process'
import {
  closeSync,
  fsyncSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statfsSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { unlessFull } from '../../engine/file/disk-reserve.ts'

const MAKE_EXT = '/sbin/mke2fs'
const BYTES_PER_MEGABYTE = 1024 * 1024

/** Mounted file system of a few megabytes, for tests with a full disk or with ext3 or ext4. */
export class SmallDisk implements Disposable {
  readonly path: string
  readonly #folder: string
  readonly #fillers: string[] = []

  private constructor(folder: string) {
    this.#folder = folder
    this.path = join(folder, 'disk')
  }

  /** Mounts a tmpfs. Returns undefined when this process may not mount. */
  static mount(megabytes: number, inodeCount?: number): SmallDisk | undefined {
    const inodes = inodeCount === undefined ? '' : `,nr_inodes=${inodeCount}`
    return SmallDisk.#mount(['-t', 'tmpfs', '-o', `size=${megabytes}m${inodes}`, 'tmpfs'])
  }

  /** Mounts ext3, which cannot reserve blocks. Returns undefined when this is not possible here. */
  static mountExt3(megabytes: number): SmallDisk | undefined {
    return SmallDisk.#mountImage(megabytes, ['-t', 'ext3'])
  }

  /** Mounts ext4 without blocks for the superuser. Undefined when this is not possible here. */
  static mountExt4(megabytes: number): SmallDisk | undefined {
    return SmallDisk.#mountImage(megabytes, ['-t', 'ext4', '-b', '4096', '-m', '0'])
  }

  static #mountImage(megabytes: number, words: readonly string[]): SmallDisk | undefined {
    const image = join(mkdtempSync(join(tmpdir(), 'agena-image-')), 'image')
    writeFileSync(image, '')
    truncateSync(image, megabytes * BYTES_PER_MEGABYTE)
    const isMade = spawnSync(MAKE_EXT, ['-q', ...words, image]).status === 0
    const disk = isMade ? SmallDisk.#mount(['-o', 'loop', image]) : undefined
    // The mounted image stays until it is unmounted.
    rmSync(join(image, '..'), { recursive: true })
    return disk
  }

  static #mount(words: readonly string[]): SmallDisk | undefined {
    const disk = new SmallDisk(mkdtempSync(join(tmpdir(), 'agena-small-disk-')))
    mkdirSync(disk.path)
    if (spawnSync('mount', [...words, disk.path]).status === 0) return disk
    rmSync(disk.#folder, { recursive: true })
    return undefined
  }

  /** Takes every free byte, as another program might. */
  fill(): void {
    fillFile(this.#newFiller())
  }

  /** Changes the size of a tmpfs, so that it has this much free space. */
  resize(freeMegabytes: number): void {
    const { blocks, bfree, bsize } = statfsSync(this.path)
    const bytes = (blocks - bfree) * bsize + freeMegabytes * BYTES_PER_MEGABYTE
    execFileSync('mount', ['-o', `remount,size=${bytes}`, this.path])
  }

  /** Takes every free inode. */
  fillInodes(): void {
    while (unlessFull(() => writeFileSync(this.#newFiller(), '')));
  }

  /** Gives back what {@link fill} and {@link fillInodes} have taken. */
  empty(): void {
    for (const path of this.#fillers.splice(0)) rmSync(path, { force: true })
  }

  #newFiller(): string {
    const path = join(this.path, `filler-${this.#fillers.length}`)
    this.#fillers.push(path)
    return path
  }

  [Symbol.dispose](): void {
    spawnSync('umount', [this.path])
    rmSync(this.#folder, { recursive: true })
  }
}

/** Writes a file until its disk is full. */
export function fillFile(path: string): void {
  const fd = openSync(path, 'w')
  for (const bytes of [BYTES_PER_MEGABYTE, 1024, 1024]) {
    const chunk = Buffer.alloc(bytes, 1)
    while (unlessFull(() => writeSync(fd, chunk)));
    // This also frees the blocks that were set aside for delayed writes.
    fsyncSync(fd)
  }
  closeSync(fd)
}
