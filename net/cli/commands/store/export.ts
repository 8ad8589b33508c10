import { type Command, InvalidArgumentError } from 'commander'
import { integerArgument } from '../../arguments.ts'
import {
  createStoreCommand,
  type LogFolderArguments,
  logFoldersOf,
  withLogFolderOptions,
} from '../../log-folder-arguments.ts'
import { TIME_EXAMPLES, timeOf } from '../../time-argument.ts'
import type { ExportPlace } from '../../transfer/export-topic.ts'

const EXAMPLES = `
Prints each message as a line of JSON, queue by queue. A body that is not UTF-8 is in base64, as
bodyEncoding says. The members are those of "agena consume --json", which prints keys as a list and
a body in base64 as bodyBase64. A place is a queue offset, or a time such as -1h or
2026-01-31T12:00Z. The command changes nothing, and can run beside a broker. With shards, it
prints the queues of one after the other, and each line has the number of its shard. A store with
streams is printed in the order of its log. After a kill, the export has all that a start would
recover. It fails if messages are corrupt, or are deleted while it runs.

Examples:
  agena store export agena-data Orders > orders.ndjson
  agena store export agena-data Orders --queue 2 --from 1000 --to 2000
  agena store export agena-data Orders --from 2026-01-31T12:00Z | jq -r .body
`

interface ExportArguments extends LogFolderArguments {
  readonly queue?: number
  readonly from?: ExportPlace
  readonly to?: ExportPlace
}

/** `agena store export`. */
export function exportCommand(): Command {
  const command = createStoreCommand('export', 'print the messages of a topic')
    .argument('<topic>', 'topic')
    .option('--queue <id>', 'only this queue', integerArgument(0))
    .option('--from <place>', 'place of the first message', placeArgument)
    .option('--to <place>', 'place after the last message', placeArgument)
  return withLogFolderOptions(command)
    .addHelpText('after', EXAMPLES)
    .action(async (directory: string, topic: string, options: ExportArguments) => {
      const { exportTopic } = await import('../../transfer/export-topic.ts')
      const { queue: queueId, from, to } = options
      const folders = await logFoldersOf(options)
      await exportTopic({ directory, folders, topic, queueId, from, to })
    })
}

function placeArgument(text: string): ExportPlace {
  if (/^\d+$/.test(text)) return { offset: Number(text) }
  const timestampMs = timeOf(text)
  if (timestampMs !== undefined) return { timestampMs }
  throw new InvalidArgumentError(`It must be a queue offset, or a time such as ${TIME_EXAMPLES}.`)
}
