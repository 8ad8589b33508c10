/**
 * Records how much of the index was on the disk at the last checkpoint: `<root>/agena/index.json`.
 * Index files are written through mappings, whose pages reach the disk in any order. After a loss
 * of power, intact entries after the mark cannot be told from damaged ones. Java does not update
 * the mark, so it is ignored when it is older than the checkpoint.
 */
import type { FileSystem } from '../file/file-system.ts'
import { loadJson, saveJson } from '../file/json-files.ts'

export interface IndexMark {
  /** Name of the newest index file; empty when there is none. Older files are complete. */
  readonly name: string
  /** Number of its entries on the disk, including the unused first one. */
  readonly entryCount: number
  /** The index contains every message before this physical offset. */
  readonly untilOffset: number
}

export function saveIndexMark(files: FileSystem, workDirectory: string, mark: IndexMark): void {
  saveJson(files, workDirectory, 'index.json', mark)
}

/** Loads the mark; undefined when there is none or it cannot be read. */
export function loadIndexMark(files: FileSystem, workDirectory: string): IndexMark | undefined {
  return loadJson(files, workDirectory, 'index.json')
}
