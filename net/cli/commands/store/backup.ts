import { join, relative, resolve } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import {
  createStoreCommand,
  type LogFolderArguments,
  logFoldersOf,
  withLogFolderOptions,
} from '../../log-folder-arguments.ts'
import { printText } from '../../terminal.ts'

const EXAMPLES = `
The store may be in use by a broker or program. The copy has every message acknowledged before
the command, and the tables: topics, groups, users and offsets. Consumer offsets can be 5 s older
(flushConsumerOffsetInterval). To restore it, start a broker on the copy, or on a copy of that.
With a tier, the copy has only the local segments. Start a trial with --set tierReadOnly=true.

Examples:
  agena store backup agena-data backups/monday
  agena standalone --data backups/monday         restore
`

interface BackupArguments extends LogFolderArguments {
  readonly quiet?: boolean
}

/** `agena store backup`. */
export function backupCommand(): Command {
  const command = createStoreCommand('backup', 'back up a store, also while it is in use')
    .argument('<target>', 'a folder that is empty or does not exist')
    .option('--quiet', 'show no progress')
  return withLogFolderOptions(command).addHelpText('after', EXAMPLES).action(backUp)
}

function tierNote(startOffset: number): string {
  return (
    `  It depends on its tier: messages before offset ${startOffset} are only there, for as long ` +
    'as the tier keeps them.\n' +
    '  For a trial start, set tierReadOnly=true, which never writes to the tier.\n'
  )
}

async function backUp(directory: string, target: string, options: BackupArguments): Promise<void> {
  const { nodeFileSystem } = await import('../../../../engine/file/node-file-system.ts')
  const { findStore } = await import('../../../../engine/store/found-store.ts')
  const { assertOwnLog } = await import('../../../../engine/store/log-ownership.ts')
  const { assertLogIsThere } = await import('../../../../engine/store/missing-log.ts')
  const { storeLayout } = await import('../../../../engine/file/store-layout.ts')
  const { manifestCopyPath } = await import('../../../../engine/store/tier-mark.ts')
  const { backUpStore } = await import('../../../../workers/backup/backup.ts')
  const { createByteProgress } = await import('../../byte-progress.ts')
  const { TransferError } = await import('../../transfer/transfer-error.ts')
  const { shardStoresOf } = await import('../../shards/shard-stores.ts')
  const { backUpShards } = await import('../../shards/shards-backup.ts')
  const files = nodeFileSystem()
  const folders = await logFoldersOf(options)
  const shards = await shardStoresOf(directory, folders)
  const layouts = (shards.length > 0 ? shards : [{ directory, folders }]).map((store) => {
    const layout = findStore(files, resolve(store.directory), store.folders)
    assertOwnLog({ files, layout })
    assertLogIsThere({ files, layout })
    return layout
  })
  const stop = new AbortController()
  const interrupted = new TransferError('TRANSFER_INTERRUPTED', 'interrupted: there is no backup')
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort(interrupted))
  const form = options.quiet === true ? 'nothing' : 'bar'
  const progress = await createByteProgress(process.stderr, 'backup', form)
  const watcher = { signal: stop.signal, onProgress: progress.show }
  const paths = { dataDirectory: resolve(directory), target: resolve(target) }
  const copy =
    shards.length > 0
      ? backUpShards(layouts, paths, watcher)
      : backUpStore(layouts[0]!, paths.target, watcher).then((log) => [log])
  const logs = await copy.finally(() => progress.end())
  for (const [index, { startOffset, endOffset }] of logs.entries()) {
    const place =
      shards.length > 0 ? join(target, relative(directory, shards[index]!.directory)) : target
    printText(`${place} has the log from offset ${startOffset} to ${endOffset}\n`)
    if (files.exists(manifestCopyPath(storeLayout(place)))) printText(tierNote(startOffset))
  }
}
