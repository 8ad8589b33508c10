import type { Command } from 'commander'
import { StoreError } from '../../../../engine/base/errors.ts'
import {
  createStoreCommand,
  type LogFolderArguments,
  logFoldersOf,
  withLogFolderOptions,
} from '../../log-folder-arguments.ts'
import type { ShardStore } from '../../shards/shard-stores.ts'
import { printText } from '../../terminal.ts'

const EXAMPLES = `
For a store that cannot be opened because its log is corrupt. The log is truncated there. The rest
is moved to the store's folder agena, and is no longer served. The next start of a broker corrects
queues and index. No broker may be running on the directory.

Examples:
  agena store repair agena-data --dry-run
  agena store repair agena-data
  agena store repair agena-data --new-log --dry-run

--new-log is for a store whose log was deleted or is lost with its disk. Consume queues, index,
timer and checkpoint are moved to the store's folder agena/old-log, with a copy of the consumers'
offsets. The next start creates an empty log, whose queue offsets begin at 0; with a tier, it
restores the log from there. Of several shards, it changes only those without a log.
`

interface RepairArguments extends LogFolderArguments {
  readonly dryRun?: boolean
  readonly all?: boolean
  readonly newLog?: boolean
}

/** `agena store repair`. */
export function repairCommand(): Command {
  const command = createStoreCommand('repair', 'truncate a corrupt log that prevents a start')
    .option('--dry-run', 'only print the corruption and the changes')
    .option('--all', 'truncate at the first corruption, also outside the part that a start reads')
    .option('--new-log', 'the log is lost: set aside everything that was built from it')
  return withLogFolderOptions(command).addHelpText('after', EXAMPLES).action(repair)
}

async function repair(directory: string, options: RepairArguments): Promise<void> {
  const { forEachShard, shardStoresOf } = await import('../../shards/shard-stores.ts')
  const folders = await logFoldersOf(options)
  const shards = await shardStoresOf(directory, folders)
  if (shards.length === 0) return repairOne({ directory, folders }, options)
  await forEachShard(shards, { withHeadings: true }, async (shard) => {
    if (options.newLog !== true || (await lacksLog(shard))) await repairOne(shard, options)
    else printText('nothing to repair: its log is not missing\n')
  })
}

async function lacksLog({ directory, folders }: ShardStore): Promise<boolean> {
  const { nodeFileSystem } = await import('../../../../engine/file/node-file-system.ts')
  const { findStore } = await import('../../../../engine/store/found-store.ts')
  const { assertLogIsThere } = await import('../../../../engine/store/missing-log.ts')
  const files = nodeFileSystem()
  try {
    assertLogIsThere({ files, layout: findStore(files, directory, folders) })
    return false
  } catch (error) {
    if (error instanceof StoreError && error.code === 'STORE_LOG_MISSING') return true
    throw error
  }
}

async function repairOne(
  { directory, folders }: Pick<ShardStore, 'directory' | 'folders'>,
  options: RepairArguments,
): Promise<void> {
  const { nodeFileSystem } = await import('../../../../engine/file/node-file-system.ts')
  const { repairStore } = await import('../../../../engine/store/store-repair.ts')
  const { formatNewLog, formatRepair } = await import('../../inspect/format-repair.ts')
  const isDryRun = options.dryRun === true
  if (options.newLog === true) {
    const { beginNewLog } = await import('../../../../engine/store/new-log.ts')
    const moved = beginNewLog(nodeFileSystem(), directory, { isDryRun, folders })
    printText(formatNewLog(moved, { isDryRun }))
    return
  }
  const isWholeLog = options.all === true
  const found = repairStore(nodeFileSystem(), directory, { isDryRun, isWholeLog, folders })
  printText(formatRepair(found, { isDryRun }))
  if (found.error !== undefined) throw found.error
}
