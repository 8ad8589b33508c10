import type { Command } from 'commander'
import {
  createStoreCommand,
  type LogFolderArguments,
  logFoldersOf,
  withLogFolderOptions,
} from '../../log-folder-arguments.ts'
import { outputWidth } from '../../output-width.ts'
import { printText } from '../../terminal.ts'

const EXAMPLES = `
The command changes nothing, and can run beside a broker. With shards, it shows one after the
other, and the JSON has their list as "shards".

Examples:
  agena store inspect agena-data
  agena store inspect agena-data --json | jq '.queues[] | [.topic, .maxOffset]'
`

interface InspectArguments extends LogFolderArguments {
  readonly json?: boolean
}

/** `agena store inspect`. */
export function inspectCommand(): Command {
  const description = 'show segments, topics, queues, index files and checkpoint'
  const command = createStoreCommand('inspect', description).option('--json', 'print JSON')
  return withLogFolderOptions(command).addHelpText('after', EXAMPLES).action(inspect)
}

async function inspect(directory: string, { json, ...log }: InspectArguments): Promise<void> {
  const { inspectStore } = await import('../../inspect/inspect-store.ts')
  const { formatInspection } = await import('../../inspect/format-inspection.ts')
  const { forEachShard, shardStoresOf } = await import('../../shards/shard-stores.ts')
  const folders = await logFoldersOf(log)
  const shards = await shardStoresOf(directory, folders)
  const inspectOne = (store: { directory: string; folders: typeof folders }) => {
    const inspection = inspectStore(store.directory, store.folders)
    if (json !== true) printText(formatInspection(inspection, outputWidth()))
    return inspection
  }
  const found =
    shards.length === 0
      ? inspectOne({ directory, folders })
      : { directory, shards: await forEachShard(shards, { withHeadings: !json }, inspectOne) }
  if (json === true) printText(`${JSON.stringify(found, undefined, 2)}\n`)
}
