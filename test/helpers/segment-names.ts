import { basename } from 'node:path'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { listLogFiles } from '../../engine/log/segment-listing.ts'

/** Names of the files in a folder of a log, sorted, without its subfolder `agena`. */
export function segmentNames(folder: string, files: FileSystem = nodeFileSystem()): string[] {
  return listLogFiles(files, folder).map((path) => basename(path))
}
