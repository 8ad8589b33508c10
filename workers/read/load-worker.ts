/** Entry of the loader's thread: the pipeline on the real disk. */
import { parentPort, receiveMessageOnPort } from 'node:worker_threads'
import { readFully } from '../../engine/file/file-system.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { announceRead, disableReadAhead, nameThread, tryPopulate } from '../../engine/file/posix.ts'
import { sentAddress } from '../../engine/file/send-ranges.ts'
import { type Disk, LoadPipeline, type LoadRequest } from './load-pipeline.ts'
import { EXTENT_BYTES_MAX, type FileRanges } from './load-plan.ts'

const port = parentPort!
const files = nodeFileSystem()
const scratch = Buffer.allocUnsafeSlow(EXTENT_BYTES_MAX)

const disk: Disk = {
  open(path) {
    const fd = files.open(path, 'read')
    disableReadAhead(fd)
    return fd
  },
  close: (fd) => files.close(fd),
  announce: announceRead,
  wait(fd, { file: { mapped }, position, lengthBytes }) {
    // This copies nothing, and spares the event loop the page faults.
    if (mapped && tryPopulate(sentAddress(mapped) + position, lengthBytes)) return true
    // Only a read tells what is wrong.
    return readFully(files, fd, scratch, { start: 0, lengthBytes, position }) === lengthBytes
  },
}

const pipeline = new LoadPipeline(disk, (report) => port.postMessage(report))

function add(request: LoadRequest): void {
  pipeline.add({ ...request, files: request.files.map(withBuffer) })
}

/** A buffer arrives as a plain array of bytes. */
function withBuffer({ path, ranges, mapped: view, areRecords = false }: FileRanges): FileRanges {
  const mapped = view && Buffer.from(view.buffer, view.byteOffset, view.length)
  return { path, ranges, mapped, areRecords }
}

nameThread('agena-loader')
port.on('message', (request: LoadRequest) => {
  add(request)
  do {
    for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) {
      add(next.message as LoadRequest)
    }
  } while (pipeline.step())
})
