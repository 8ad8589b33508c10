/**
 * Says which store, and which of its histories, a folder belongs to:
 *
 *   root/agena/identity.json              {"storeId":"…","generation":1767268800000,"crc":…}
 *   root/commitlog, user.agena.identity   the same, as an extended attribute
 *   /fast/commitlog/agena/identity.json   the same, in a folder of the log outside of the store
 *
 * Operators' scripts and RocketMQ 4 expect only segments in `commitlog`.
 */
import { join } from 'node:path'
import process from 'node:process'
import { crc32 } from 'node:zlib'
import { parseJson } from '../base/json-checks.ts'
import { systemClock } from '../base/real-timers.ts'
import { type FileSystem, readWholeFile } from '../file/file-system.ts'
import { folderCallsOf } from '../file/folder-calls.ts'
import { replaceSmallFile } from '../file/replace-small-file.ts'
import { STORE_FILES } from '../file/store-files.ts'

export const IDENTITY_FILE = 'identity.json'
const IDENTITY_ATTRIBUTE = 'user.agena.identity'

export interface StoreIdentity {
  readonly storeId: string
  /**
   * Grows when the log's history changes. It is the time of the change in ms, unless the clock was
   * set back, so that a store and its backups do not count up to the same number.
   */
  readonly generation: number
  /** In a store: the generations that folders of its log still have, until a change is finished. */
  readonly formerGenerations?: readonly number[] | undefined
  /** In a folder of the log: the folder of the store. */
  readonly root?: string | undefined
}

/** The next generation of a store, or the first one of a store without an identity. */
export function nextIdentity(identity: StoreIdentity | undefined): StoreIdentity {
  const { storeId = newStoreId(), generation = 0 } = identity ?? {}
  return { storeId, generation: Math.max(generation + 1, systemClock()) }
}

/** Only a new store needs `node:crypto`, which is slow to load. */
function newStoreId(): string {
  return process.getBuiltinModule('node:crypto').randomUUID()
}

/** Whether a folder with the identity `log` is a part of the store. */
export function isOfStore(log: StoreIdentity, store: StoreIdentity): boolean {
  const generations = [store.generation, ...(store.formerGenerations ?? [])]
  return log.storeId === store.storeId && generations.includes(log.generation)
}

/**
 * @param work the folder `agena` of a store, or of a folder of its log
 * @returns undefined when the file is missing or corrupt: the next start writes it again
 */
export function loadIdentity(files: FileSystem, work: string): StoreIdentity | undefined {
  return decodeIdentity(readWholeFile(files, join(work, IDENTITY_FILE)))
}

/** Like {@link loadIdentity}, from the attribute of a folder. */
export function loadFolderIdentity(files: FileSystem, folder: string): StoreIdentity | undefined {
  return decodeIdentity(folderCallsOf(files)?.readAttribute(folder, IDENTITY_ATTRIBUTE))
}

/**
 * Like {@link saveIdentity}, if the file system has extended attributes.
 * @param identity undefined empties the attribute
 */
export function saveFolderIdentity(
  files: FileSystem,
  folder: string,
  identity: StoreIdentity | undefined,
): void {
  const calls = folderCallsOf(files)
  const content = identity === undefined ? Buffer.alloc(0) : encodeIdentity(identity)
  const saved = calls?.readAttribute(folder, IDENTITY_ATTRIBUTE) ?? Buffer.alloc(0)
  if (saved.equals(content)) return
  if (calls?.writeAttribute(folder, IDENTITY_ATTRIBUTE, content)) files.syncDirectory(folder)
}

function decodeIdentity(content: Buffer | undefined): StoreIdentity | undefined {
  const saved = content && parseJson(content, STORE_FILES['agena/identity.json'].codec)
  if (saved === undefined) return undefined
  const { crc, ...identity } = saved
  return crc === crc32(fieldsText(identity)) ? identity : undefined
}

/** Replaces the file durably, unless it has this identity already. */
export function saveIdentity(files: FileSystem, work: string, identity: StoreIdentity): void {
  const content = encodeIdentity(identity)
  const path = join(work, IDENTITY_FILE)
  if (readWholeFile(files, path)?.equals(content) === true) return
  replaceSmallFile(files, { path, workDirectory: work }, content)
}

function encodeIdentity(identity: StoreIdentity): Buffer {
  const fields = fieldsText(identity)
  return Buffer.from(`${fields},"crc":${crc32(fields)}}\n`)
}

/** What the checksum covers. */
function fieldsText({ storeId, generation, formerGenerations, root }: StoreIdentity): string {
  return JSON.stringify({ storeId, generation, formerGenerations, root }).slice(0, -1)
}
