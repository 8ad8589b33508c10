/** Entry of the loader's thread: the pipelines on the real disks. */
import { statSync } from 'node:fs'
import { parentPort, receiveMessageOnPort } from 'node:worker_threads'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { ownThreadId } from '../../engine/base/thread-state.ts'
import { readFully } from '../../engine/file/file-system.ts'
import {
  ADVISED_BYTES_MAX,
  announceRead,
  CachedRead,
  disableReadAhead,
  driveReadAhead,
  dropFolios,
  isRangeResident,
  readCachedBytes,
  tryPopulate,
} from '../../engine/file/hints.ts'
import { MappedRanges } from '../../engine/file/mapped-ranges.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { nameThread } from '../../engine/file/posix.ts'
import { sentAddress } from '../../engine/file/send-ranges.ts'
import {
  type Disk,
  type DiskRange,
  LoadPipeline,
  type LoadRequest,
  LoadWord,
} from './load-pipeline.ts'
import { EXTENT_BYTES_MAX, type FileRanges } from './load-plan.ts'
import { PageSupply } from './page-supply.ts'
import { VolumePipelines } from './volume-pipelines.ts'

const port = parentPort!
const files = nodeFileSystem()
const scratch = Buffer.allocUnsafeSlow(EXTENT_BYTES_MAX)
const together = MappedRanges.create()
const supply = new PageSupply(files)

const disk: Disk = {
  open(path) {
    const fd = files.open(path, 'read')
    disableReadAhead(fd)
    return fd
  },
  close: (fd) => files.close(fd),
  has: ({ fd, mapped, position, lengthBytes }) =>
    mapped === undefined
      ? readCachedBytes(fd, scratch, 0, lengthBytes, position) !== CachedRead.NOT_IN_MEMORY
      : isRangeResident(sentAddress(mapped) + position, lengthBytes),
  announce(ranges) {
    const isSmall = ({ lengthBytes }: DiskRange) => lengthBytes <= ADVISED_BYTES_MAX
    if (ranges.every(isSmall) && listed(ranges)?.announce() === true) return
    for (const { fd, position, lengthBytes } of ranges) announceRead(fd, position, lengthBytes)
  },
  sweep({ fd, position, lengthBytes, windowBytesMax }) {
    supply.withDescriptor(fd, (own) => driveReadAhead(own, position, lengthBytes, windowBytesMax))
  },
  map(ranges) {
    // The newest ends last, so the thread sleeps once.
    const reversed = ranges.toReversed()
    const areMapped = listed(reversed)?.populate() ?? reversed.every(populate)
    const { mapped, position } = ranges[0]!
    if (areMapped) supply.probe(mapped!, position)
    return areMapped
  },
  read(range) {
    const { fd, position, lengthBytes } = range
    if (populate(range)) return true
    try {
      return readFully(files, fd, scratch, { start: 0, lengthBytes, position }) === lengthBytes
    } catch (error) {
      dropFolios(fd, position, lengthBytes)
      throw error
    }
  },
}

/** This copies nothing, and spares the event loop the page faults. */
function populate({ mapped, position, lengthBytes }: DiskRange): boolean {
  return mapped !== undefined && tryPopulate(sentAddress(mapped) + position, lengthBytes)
}

function listed(ranges: readonly DiskRange[]): MappedRanges | undefined {
  if (together === undefined || ranges.some(({ mapped }) => mapped === undefined)) return undefined
  for (const { mapped, position, lengthBytes } of ranges) {
    // A block may reach beyond the end of its file.
    together.add(sentAddress(mapped!) + position, Math.min(lengthBytes, mapped!.length - position))
  }
  return together
}

function volumeOf(path: string): number | undefined {
  try {
    return statSync(path).dev
  } catch (error) {
    if (systemErrorCode(error) === undefined) throw error
    return undefined
  }
}

const pipelines = new VolumePipelines(
  volumeOf,
  () => new LoadPipeline(disk, (report) => port.postMessage(report)),
)

function add(request: LoadRequest): void {
  pipelines.add({ ...request, files: request.files.map(withBuffer) })
}

/** A buffer arrives as a plain array of bytes. */
function withBuffer(file: FileRanges): FileRanges {
  const { path, ranges, mapped: view, checks, writtenBytes } = file
  const mapped = view && Buffer.from(view.buffer, view.byteOffset, view.length)
  return { path, ranges, mapped, checks, writtenBytes }
}

function work(request: LoadRequest, words: Int32Array): void {
  // Finding the volume may hang, and a thread without a step counts as still starting.
  Atomics.add(words, LoadWord.STEP_COUNT, 1)
  add(request)
  do {
    Atomics.add(words, LoadWord.STEP_COUNT, 1)
    for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) {
      add(next.message as LoadRequest)
    }
  } while (pipelines.step())
}

nameThread('agena-loader')
port.once('message', (words: Int32Array) => {
  Atomics.store(words, LoadWord.THREAD_ID, ownThreadId())
  port.on('message', (request: LoadRequest) => work(request, words))
})
