/** The stores of a data directory with shards, for the commands of `agena store`. */
import process from 'node:process'
import { failureAt } from '../../../engine/base/errors.ts'
import type { LogFolderOptions } from '../../../engine/file/store-layout.ts'
import { EXIT_FAILURE } from '../exit-codes.ts'
import { reportFailure } from '../failure.ts'
import { printText } from '../terminal.ts'
import { holdsFirstStore, shardCountIn, shardDirectory } from './shard-directories.ts'
import { shardStore } from './shard-plan.ts'

export interface ShardStore {
  readonly index: number
  /** Such as `shard-0`. */
  readonly name: string
  readonly directory: string
  readonly folders: LogFolderOptions
}

/**
 * All shards up to the last one, also those whose folder is missing. None for any other directory.
 * @param folders those of the log as the command of the shards gets them
 */
export async function shardStoresOf(
  dataDirectory: string,
  folders: LogFolderOptions = {},
): Promise<ShardStore[]> {
  const isConverted = await holdsFirstStore(dataDirectory)
  return Array.from({ length: await shardCountIn(dataDirectory) }, (_, index) => {
    const directory = shardDirectory(dataDirectory, index, isConverted)
    return {
      index,
      name: `shard-${index}`,
      directory,
      folders: shardStore(folders, index, isConverted),
    }
  })
}

/**
 * Works on one shard after the other. A failure is printed, sets the exit code, and does not keep
 * the others from their turn.
 * @param withHeadings whether to print the name of each before its output
 * @returns the results of those that did not fail
 */
export async function forEachShard<T>(
  shards: readonly ShardStore[],
  { withHeadings }: { readonly withHeadings: boolean },
  work: (shard: ShardStore) => T | Promise<T>,
): Promise<T[]> {
  const results: T[] = []
  for (const shard of shards) {
    if (withHeadings) printText(`${shard === shards[0] ? '' : '\n'}[${shard.name}]\n`)
    try {
      results.push(await work(shard))
    } catch (error) {
      reportFailure(failureAt(shard.name, error))
      process.exitCode = EXIT_FAILURE
    }
  }
  return results
}
