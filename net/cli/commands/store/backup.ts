import { resolve } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import {
  createStoreCommand,
  type LogFolderArguments,
  logFoldersOf,
  withLogFolderOptions,
} from '../../log-folder-arguments.ts'

const EXAMPLES = `
The store may be in use by a broker or program. The copy has every message acknowledged before
the command, and the tables: topics, groups, users and offsets. Consumer offsets can be 5 s older
(flushConsumerOffsetInterval). To restore it, start a broker on the copy, or on a copy of that.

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

async function backUp(directory: string, target: string, options: BackupArguments): Promise<void> {
  const { nodeFileSystem } = await import('../../../../engine/file/node-file-system.ts')
  const { findStore } = await import('../../../../engine/store/found-store.ts')
  const { assertOwnLog } = await import('../../../../engine/store/log-ownership.ts')
  const { assertLogIsThere } = await import('../../../../engine/store/missing-log.ts')
  const { backUpStore } = await import('../../../../workers/backup.ts')
  const { createByteProgress } = await import('../../byte-progress.ts')
  const { TransferError } = await import('../../transfer/transfer-error.ts')
  const files = nodeFileSystem()
  const layout = findStore(files, resolve(directory), await logFoldersOf(options))
  assertOwnLog({ files, layout })
  assertLogIsThere({ files, layout })
  const stop = new AbortController()
  const interrupted = new TransferError('TRANSFER_INTERRUPTED', 'interrupted: there is no backup')
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort(interrupted))
  const form = options.quiet === true ? 'nothing' : 'bar'
  const progress = await createByteProgress(process.stderr, 'backup', form)
  const copy = backUpStore(layout, resolve(target), {
    signal: stop.signal,
    onProgress: progress.show,
  })
  const { startOffset, endOffset } = await copy.finally(() => progress.end())
  process.stdout.write(`${target} has the log from offset ${startOffset} to ${endOffset}\n`)
}
