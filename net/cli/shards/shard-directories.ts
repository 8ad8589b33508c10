/**
 * The directories of the shards' stores, and checks of their contents.
 *
 * In a *converted* data directory, the first shard was a single broker. Its store stays where it
 * is, around those of the others. Nothing moves, so no step can be left half done.
 */

import { readdir } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { isLitter } from '../../../engine/file/folder-entries.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import type { STORE_FILES } from '../../../engine/file/store-files.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { type StoreLock, takeStoreLock } from '../../../engine/file/store-lock.ts'
import { withStoreCode } from '../../../engine/file/system-failure.ts'
import { checkLogForm } from '../../../engine/store/data-forms.ts'
import { isLogEmpty } from '../../../engine/store/missing-log.ts'
import { ShardError } from './errors.ts'

const SHARD_DIRECTORY = /^shard-(?<index>\d{1,2})$/
/** In the folder `agena` of the data directory. */
const SHARDS_LOCK = 'shards.lock'
const LEDGER = 'agena/shard-ledger.jsonl'

/** The store of one shard, or its part of a folder for logs. */
export function shardDirectory(parent: string, index: number, isConverted = false): string {
  return isConverted && index === 0 ? parent : join(parent, `shard-${index}`)
}

export function ledgerPath(dataDirectory: string): string {
  return join(dataDirectory, LEDGER)
}

/** Whether the data directory itself is a store. Undefined when there is no first store at all. */
export async function holdsFirstStore(dataDirectory: string): Promise<boolean | undefined> {
  if (await holdsLog(dataDirectory)) return true
  const first = shardDirectory(dataDirectory, 0)
  if ((await holdsLog(first)) || holdsTables(first)) return false
  return holdsTables(dataDirectory) || undefined
}

/**
 * Checks that `count` shards can use `dataDirectory` without ignoring any messages there.
 * @throws {ShardError} `SHARDS_STORE_UNSHARDED`, `SHARDS_TOO_FEW`
 */
export async function checkSharded(dataDirectory: string, count: number): Promise<void> {
  const shards = await shardsWithData(dataDirectory)
  if (await holdsFirstStore(dataDirectory)) checkConvertible(resolve(dataDirectory), shards)
  const left = shards.filter((index) => index >= count)
  if (left.length === 0) return
  const names = left.map((index) => `shard-${index}`).join(', ')
  const needed = Math.max(...left) + 1
  const message =
    `${dataDirectory} holds ${names} as well, whose messages --shards ${count} would leave out ` +
    `of reach: start it with --shards ${needed}`
  throw new ShardError('SHARDS_TOO_FEW', message)
}

function checkConvertible(directory: string, shards: readonly number[]): void {
  const parent = dirname(directory)
  if (SHARD_DIRECTORY.test(basename(directory)) && has(parent, LEDGER)) {
    const message = `${directory} is the store of one shard: start the shards in ${parent}`
    throw new ShardError('SHARDS_STORE_UNSHARDED', message)
  }
  if (shards.includes(0)) {
    const message = `${directory} holds a store of its own beside shard-0: move one of them away`
    throw new ShardError('SHARDS_STORE_UNSHARDED', message)
  }
}

/** The missing or empty folders of shards that must have run before, because a later one has. */
export async function lostShardDirectories(dataDirectory: string): Promise<string[]> {
  const last = (await shardsWithData(dataDirectory)).at(-1) ?? 0
  const lost: string[] = []
  for (let index = (await holdsFirstStore(dataDirectory)) ? 1 : 0; index < last; index++) {
    const directory = shardDirectory(dataDirectory, index)
    if ((await entriesOf(directory)).every(isLitter)) lost.push(directory)
  }
  return lost
}

/**
 * Checks that a single broker can use `dataDirectory`, and undoes a conversion that no second
 * shard has joined.
 * @throws {ShardError} `SHARDS_STORE_SHARDED`
 * @throws {StoreError} as {@link lockShards}
 */
export async function prepareUnsharded(dataDirectory: string): Promise<void> {
  const shards = await shardsWithData(dataDirectory)
  if (shards.length === 0) return dropLedger(dataDirectory)
  const message =
    `${dataDirectory} holds the stores of shards: start it with --shards ` +
    `${Math.max(...shards) + 1}, or give the broker another directory`
  throw new ShardError('SHARDS_STORE_SHARDED', message)
}

/** At the next conversion, it would undo what the single broker has changed. */
async function dropLedger(dataDirectory: string): Promise<void> {
  const path = ledgerPath(dataDirectory)
  if (!has(dataDirectory, LEDGER) || (await holdsFirstStore(dataDirectory)) === false) return
  const lock = lockShards(dataDirectory)
  try {
    const files = nodeFileSystem()
    files.unlink(path)
    files.syncDirectory(dirname(path))
  } catch (error) {
    throw withStoreCode(error, 'delete', path)
  } finally {
    lock.release()
  }
}

/**
 * Keeps other commands from the files that the shards have in common.
 * @throws {StoreError} `STORE_LOCKED`, `STORE_DIRECTORY_UNUSABLE`; `STORE_FORM_UNSUPPORTED` for an
 *   unfinished backup
 */
export function lockShards(dataDirectory: string): StoreLock {
  const { work } = storeLayout(dataDirectory)
  try {
    const files = nodeFileSystem()
    checkLogForm(files, dataDirectory)
    files.makeDirectory(work)
    return takeStoreLock(files, join(work, SHARDS_LOCK))
  } catch (error) {
    throw withStoreCode(error, 'start shards in', dataDirectory)
  }
}

/** One more than the number of the last shard's folder; 0 for the store of a single broker. */
export async function shardCountIn(dataDirectory: string): Promise<number> {
  if (await holdsFirstStore(dataDirectory)) {
    const shards = await shardsWithData(dataDirectory)
    return shards.includes(0) ? 0 : Math.max(-1, ...shards) + 1
  }
  const found = (await entriesOf(dataDirectory)).map((name) => {
    return Number(SHARD_DIRECTORY.exec(name)?.groups?.['index'] ?? -1)
  })
  const count = Math.max(-1, ...found) + 1
  if (count > 0) checkLogForm(nodeFileSystem(), dataDirectory)
  return count
}

/** The numbers of all folders `shard-N` with data, in order. */
export async function shardsWithData(dataDirectory: string): Promise<number[]> {
  const found: number[] = []
  const holdsData = (await holdsFirstStore(dataDirectory)) ? hasJoined : holdsLog
  for (const name of await entriesOf(dataDirectory)) {
    const index = SHARD_DIRECTORY.exec(name)?.groups?.['index']
    if (index !== undefined && (await holdsData(join(dataDirectory, name)))) {
      found.push(Number(index))
    }
  }
  return found.sort((left, right) => left - right)
}

/** The remains of a failed start, as on a full disk, must not block the first shard. */
async function hasJoined(storeDirectory: string): Promise<boolean> {
  const layout = storeLayout(storeDirectory)
  if (has(storeDirectory, 'agena/ledger-mark.json')) return true
  if (!(await entriesOf(layout.consumeQueue)).every(isLitter)) return true
  return (await holdsLog(storeDirectory)) && !isLogEmpty({ files: nodeFileSystem(), layout })
}

function holdsTables(storeDirectory: string): boolean {
  return has(storeDirectory, 'config/topics.json') || has(storeDirectory, 'agena/identity.json')
}

function has(directory: string, file: keyof typeof STORE_FILES): boolean {
  try {
    return pathExists(join(directory, file))
  } catch (error) {
    throw withStoreCode(error, 'open the store in', directory)
  }
}

async function holdsLog(storeDirectory: string): Promise<boolean> {
  // The log itself may be in another folder. And with storePathCommitLog, those of shards are here.
  const { commitLog, consumeQueue } = storeLayout(storeDirectory)
  const segments = (await entriesOf(commitLog)).filter((name) => !SHARD_DIRECTORY.test(name))
  return ![...segments, ...(await entriesOf(consumeQueue))].every(isLitter)
}

/** Empty for a missing or unreadable directory: opening the store reports that. */
async function entriesOf(directory: string): Promise<string[]> {
  try {
    return await readdir(directory)
  } catch (error) {
    if (systemErrorCode(error) === undefined) throw error
    return []
  }
}
