/**
 * The work of `agena migrate light-queues`: writes the queue files and the offsets that RocketMQ
 * expects with `enableLmq`. Its own rebuild from the log would not do. That brings released names
 * back, loses messages of those that were used again, and restarts empty queues at 0.
 */
import { stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { StoreError } from '../../../engine/base/errors.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { counted } from '../../../engine/base/printable.ts'
import { replaceFile } from '../../../engine/base/replace-file.ts'
import { alignDown } from '../../../engine/base/units.ts'
import { DescriptorCache } from '../../../engine/file/descriptor-cache.ts'
import { type FileSystem, readFully, writeFully } from '../../../engine/file/file-system.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { prepareFile } from '../../../engine/file/preallocator.ts'
import { type StoreLayout, segmentPath } from '../../../engine/file/store-layout.ts'
import {
  CONSUME_QUEUE_UNIT_BYTES as UNIT_BYTES,
  writeConsumeQueueUnit,
  writePreBlankUnits,
} from '../../../engine/format/consume-queue-format.ts'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { flawOfLightName, isLightName } from '../../../engine/format/light-names.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import { listSegmentStarts, placeOf } from '../../../engine/log/segment-listing.ts'
import { loadStopOffset } from '../../../engine/store/abort-marker.ts'
import { foundBuildSettings } from '../../../engine/store/build-settings.ts'
import { LIGHT_OFFSETS_FILE } from '../../../engine/store/data-forms.ts'
import { loadDurableMark } from '../../../engine/store/durable-mark.ts'
import { findStore } from '../../../engine/store/found-store.ts'
import { claimStore } from '../../../engine/store/log-ownership.ts'
import { parseStoreOptions } from '../../../engine/store/store-options.ts'
import { StreamView } from '../../../workers/streams/stream-view.ts'
import { ConfigFile } from '../../broker/base/config-file.ts'
import { allLightOffsets } from '../../broker/offsets/light-offsets.ts'
import { topicAndGroup } from '../../broker/offsets/offset-table.ts'
import { ConsumerOffsetTable } from '../../protocol/consumer-offset.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { printLine } from '../print-message.ts'
import { withFiles } from '../transfer/transfer-error.ts'
import { giveTo } from './users.ts'

/** RocketMQ names a folder after each queue. */
const FOLDER_NAME_BYTES_MAX = 255
const OPEN_SEGMENTS_MAX = 256

/** @throws {AgenaError} `STORE_LOCKED`, `STORE_DIRECTORY_UNUSABLE`, `TRANSFER_FILE_UNUSABLE` */
export async function exportLightQueues(directory: string): Promise<void> {
  const files = nodeFileSystem()
  const layout = findStore(files, directory)
  const locks = claimStore({ files, layout })
  try {
    await withFiles(`write the light queues of ${directory}`, writeAll(files, layout))
  } finally {
    locks.release()
  }
}

async function writeAll(files: FileSystem, layout: StoreLayout): Promise<void> {
  const offsetsPath = join(layout.root, LIGHT_OFFSETS_FILE)
  // It is written last, and RocketMQ may have newer offsets in it.
  if (files.exists(offsetsPath)) return printLine(`${offsetsPath} exists: nothing to do`)
  const mark = loadDurableMark(files, layout)
  const wasKilled = files.exists(layout.abort) && loadStopOffset(files, layout) === undefined
  if (mark === undefined || wasKilled) {
    const message = `Agena has not stopped gracefully on ${layout.root}: start and stop it once`
    throw new StoreError('STORE_DIRECTORY_UNUSABLE', message)
  }
  const streams = new StreamView(layout, mark.segmentBytes)
  await streams.catchUp(listSegmentStarts(files, layout.logFolders)[0] ?? 0, mark.durableOffset)
  const { index } = streams
  const offsets = offsetsForJava(layout, streams)
  const owner = await stat(layout.consumeQueue)
  using queues = new QueueFiles(layout, streams)
  let count = 0
  for (let id = 0; id < index.count; id += 1) {
    if (index.table.isReleased(id) || index.nextOffset(id) === 0) continue
    const name = index.keyOf(id)
    if (Buffer.byteLength(name) > FOLDER_NAME_BYTES_MAX || flawOfLightName(name) !== undefined) {
      await printLine(`left out ${JSON.stringify(name)}: RocketMQ cannot name a folder so`)
      continue
    }
    await giveTo(owner, await queues.write(id, name))
    count += 1
  }
  files.syncDirectory(layout.consumeQueue)
  await replaceFile(offsetsPath, offsets)
  await giveTo(owner, [offsetsPath])
  await printLine(`wrote ${counted(count, 'light queue')} and ${offsetsPath}`)
}

/** The offsets of all groups. RocketMQ has a table of its own for light groups. */
function offsetsForJava({ config }: StoreLayout, { index }: StreamView): Buffer {
  const path = join(config, 'consumerOffset.json')
  const content = () => Buffer.alloc(0)
  const file = new ConfigFile({ path, shape: ConsumerOffsetTable, content, logger: silentLogger })
  const saved = file.load()
  const offsetTable = new Map(saved?.offsetTable)
  const lmqOffsetTable = new Map(saved?.lmqOffsetTable)
  for (const [key, offset] of allLightOffsets(index, saved?.lightTable)) {
    if (!offsetTable.has(key) && !lmqOffsetTable.has(key))
      offsetTable.set(key, new Map([[0, offset]]))
  }
  for (const [key, queues] of offsetTable) {
    if (!isLightName(topicAndGroup(key)[1])) continue
    lmqOffsetTable.set(key, Math.min(...queues.values()))
    offsetTable.delete(key)
  }
  const own = { popTable: undefined, memberTable: undefined, lightTable: undefined }
  const table = { ...own, dataVersion: saved?.dataVersion, offsetTable, lmqOffsetTable }
  return encodeBody(ConsumerOffsetTable, table)
}

/** Writes streams as consume queues. */
class QueueFiles implements Disposable {
  readonly #layout: StoreLayout
  readonly #streams: StreamView
  readonly #files = nodeFileSystem()
  readonly #segments = new DescriptorCache(this.#files, {
    intent: 'read',
    countMax: OPEN_SEGMENTS_MAX,
  })
  /** The content of one file. */
  readonly #units: Buffer

  constructor(layout: StoreLayout, streams: StreamView) {
    this.#layout = layout
    this.#streams = streams
    const { consumeQueueFileBytes } = parseStoreOptions(foundBuildSettings(this.#files, layout))
    this.#units = Buffer.alloc(consumeQueueFileBytes)
  }

  /** @returns the folders and files of the queue, which are durable */
  async write(id: number, name: string): Promise<string[]> {
    const folder = join(this.#layout.consumeQueue, name, '0')
    const [first, end] = [this.#streams.minOffset(id), this.#streams.nextOffset(id)]
    const fileUnits = this.#units.length / UNIT_BYTES
    const paths = [dirname(folder), folder]
    // An empty queue needs a file too, whose blank units tell its end.
    for (
      let start = alignDown(Math.min(first, end - 1), fileUnits);
      start < end;
      start += fileUnits
    ) {
      const until = Math.min(end, start + fileUnits)
      await this.#fill(id, start, Math.max(start, first), until)
      paths.push(segmentPath(folder, start * UNIT_BYTES))
      this.#save(paths.at(-1)!, (until - start) * UNIT_BYTES)
    }
    for (const path of [folder, dirname(folder)]) this.#files.syncDirectory(path)
    return paths
  }

  [Symbol.dispose](): void {
    this.#segments.close()
    this.#streams.close()
  }

  async #fill(id: number, start: number, first: number, end: number): Promise<void> {
    writePreBlankUnits(this.#units, 0, first - start)
    for (let offset = first; offset < end;) {
      const { physicalOffsets, sizes } = await this.#streams.places(id, offset, end, false)
      for (const [at, physicalOffset] of physicalOffsets.entries()) {
        const position = (offset + at - start) * UNIT_BYTES
        const tagsCode = this.#tagsCodeAt(physicalOffset, sizes[at]!)
        writeConsumeQueueUnit(this.#units, position, physicalOffset, sizes[at]!, tagsCode)
      }
      offset += sizes.length
    }
  }

  #tagsCodeAt(physicalOffset: number, lengthBytes: number): number {
    const { path, position } = placeOf(this.#files, this.#streams.index.place.log, physicalOffset)
    const record = Buffer.alloc(lengthBytes)
    readFully(this.#files, this.#segments.get(path)!, record, { start: 0, lengthBytes, position })
    return javaHash(decodeMessage(record).properties.get(PropertyName.TAGS) ?? '')
  }

  #save(path: string, lengthBytes: number): void {
    const files = this.#files
    const place = { path, sizeBytes: this.#units.length, workDirectory: this.#layout.work }
    prepareFile(files, { ...place, preparation: 'sparse', durable: false })
    const fd = files.open(path, 'write')
    try {
      writeFully(files, fd, this.#units, { start: 0, lengthBytes, position: 0 })
      files.sync(fd)
    } finally {
      files.close(fd)
    }
  }
}
