import process from 'node:process'
import type { Command } from 'commander'
import { counted } from '../../../../engine/base/printable.ts'
import type { LogFolderOptions } from '../../../../engine/file/store-layout.ts'
import {
  createStoreCommand,
  type LogFolderArguments,
  logFoldersOf,
  withLogFolderOptions,
} from '../../log-folder-arguments.ts'
import { showProgress } from '../../progress.ts'

const EXAMPLES = `
Reads the output of "agena store export" or "agena consume --json" from standard input, and appends
the messages. A missing directory is created; no broker may be running on it. Messages keep their
queue, stream, keys, tags, properties and flag, but get new offsets and times. A broker serves a
topic only if it is in its own table: create it with "agena admin updateTopic", with as many queues.
With shards, a message goes to the shard that its line names, or else to one by its queue.
A store with a tier is rejected. A broker's store takes no topic that only the log library allows,
such as orders.v1.

Examples:
  agena store import other-data < orders.ndjson
  agena store import other-data --topic OrdersAgain < orders.ndjson
  echo '{"topic":"T","body":"hi","keys":"k1"}' | agena store import other-data
`

interface ImportArguments extends LogFolderArguments {
  readonly topic?: string
}

/** `agena store import`. */
export function importCommand(): Command {
  const argument = 'the store: the folder of consumequeue/, or a new one'
  const command = createStoreCommand(
    'import',
    'append exported messages to a store',
    argument,
  ).option('--topic <name>', 'append all messages to this topic')
  return withLogFolderOptions(command)
    .addHelpText('after', EXAMPLES)
    .action(async (directory: string, { topic, ...log }: ImportArguments) => {
      const folders = await logFoldersOf(log)
      const count = await importInput(directory, topic, folders)
      process.stdout.write(`${counted(count, 'message')} appended\n`)
    })
}

/**
 * Appends the messages of standard input. The first signal ends it in order, the second at once.
 */
async function importInput(
  directory: string,
  topic: string | undefined,
  folders: LogFolderOptions,
): Promise<number> {
  const { importMessages } = await import('../../transfer/import-messages.ts')
  const stop = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort())
  let count = 0
  const endProgress = showProgress(process.stderr, () => `${counted(count, 'message')} appended`)
  const onAppended = (appendedCount: number): void => {
    count = appendedCount
  }
  try {
    const options = { ...folders, onAppended, signal: stop.signal }
    return await importMessages(process.stdin, directory, topic, options)
  } finally {
    endProgress()
  }
}
