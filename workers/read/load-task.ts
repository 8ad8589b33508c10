/** Entry of the read-ahead thread. Each task reads and verifies one block of the log. */
import { performance } from '../../engine/base/real-timers.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { BlockVerifier } from '../../engine/read/block-verifier.ts'
import { LOADS_MAX, type LogBlock } from '../../engine/read/read-ahead.ts'

/** A file is closed when its next block is not read within this time, in ms. */
const OPEN_MS = 2000

const files = nodeFileSystem()
const verifier = new BlockVerifier(files)
/**
 * Open files by the physical offset at which they continue, oldest first. The kernel detects a
 * sequential read for each open file. It then reads ahead in large folios, which takes a third of
 * the CPU time of single pages.
 */
const openFiles = new Map<number, { fd: number; path: string; untilMs: number }>()

/** @param block undefined for a task that only starts the thread */
export default function run(block: LogBlock | undefined): Uint32Array {
  if (block === undefined) return new Uint32Array()
  const { path, physicalOffset, lengthBytes } = block
  const fd = takeFile(physicalOffset, path) ?? files.open(path, 'read')
  const nextOffset = physicalOffset + lengthBytes
  closeFile(nextOffset)
  closeUnused()
  openFiles.set(nextOffset, { fd, path, untilMs: performance.now() + OPEN_MS })
  return verifier.verify(fd, block)
}

function takeFile(physicalOffset: number, path: string): number | undefined {
  const file = openFiles.get(physicalOffset)
  if (file?.path !== path) return undefined
  openFiles.delete(physicalOffset)
  return file.fd
}

function closeUnused(): void {
  const nowMs = performance.now()
  for (const [physicalOffset, { untilMs }] of openFiles) {
    if (untilMs > nowMs && openFiles.size < LOADS_MAX) return
    closeFile(physicalOffset)
  }
}

function closeFile(physicalOffset: number): void {
  const file = openFiles.get(physicalOffset)
  if (file === undefined) return
  openFiles.delete(physicalOffset)
  files.close(file.fd)
}
