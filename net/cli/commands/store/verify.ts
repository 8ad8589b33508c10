import process from 'node:process'
import type { Command } from 'commander'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { bytesArgument } from '../../arguments.ts'
import { reportFailure } from '../../failure.ts'
import type { VerificationReport } from '../../inspect/verification-report.ts'
import {
  createStoreCommand,
  type LogFolderArguments,
  logFoldersOf,
  withLogFolderOptions,
} from '../../log-folder-arguments.ts'
import type { ShardStore } from '../../shards/shard-stores.ts'
import { printText } from '../../terminal.ts'

const EXAMPLES = `
A running broker hashes full segments. Those are compared with their hashes, which cover every byte.
In all other segments, the lengths, checksum and physical offset of each record are checked. The
command changes nothing, and can run beside a broker. The exit code is 1 if it finds corruption,
or anything else that prevents a start.

Examples:
  agena store verify agena-data
  agena store verify agena-data --all            also every record, queues, index and streams
  agena store verify agena-data --rate 20MiB     slowly, beside a busy broker
`

interface VerifyArguments extends LogFolderArguments {
  readonly all?: boolean
  readonly rate?: number
  readonly json?: boolean
  readonly quiet?: boolean
}

/** `agena store verify`. */
export function verifyCommand(): Command {
  const command = createStoreCommand('verify', 'check the log and the queues for corruption')
    .option('--all', 'read every record, and compare consume queues and index with the log')
    .option('--rate <bytes>', 'read at most this much per second', bytesArgument)
    .option('--json', 'print JSON')
    .option('--quiet', 'show no progress')
  return withLogFolderOptions(command).addHelpText('after', EXAMPLES).action(verify)
}

async function verify(directory: string, options: VerifyArguments): Promise<void> {
  const { shardStoresOf } = await import('../../shards/shard-stores.ts')
  const folders = await logFoldersOf(options)
  const shards = await shardStoresOf(directory, folders)
  const report =
    shards.length === 0
      ? await verifyOne({ directory, folders }, options)
      : await verifyShards(directory, shards, options)
  if (options.json === true) printText(`${JSON.stringify(report, undefined, 2)}\n`)
}

async function verifyShards(
  directory: string,
  shards: readonly ShardStore[],
  options: VerifyArguments,
): Promise<object> {
  const { forEachShard } = await import('../../shards/shard-stores.ts')
  const { LedgerFile } = await import('../../shards/ledger-file.ts')
  const withHeadings = options.json !== true
  const reports = await forEachShard(shards, { withHeadings }, (shard) => verifyOne(shard, options))
  const isLedgerWhole = await LedgerFile.open(directory, silentLogger).then(
    () => true,
    (error: unknown) => {
      reportFailure(error)
      return false
    },
  )
  const isWhole = isLedgerWhole && reports.length === shards.length
  const isDamaged = !isWhole || reports.some((report) => report.isDamaged)
  if (isDamaged) process.exitCode = 1
  const isStarting = reports.every(({ startError }) => startError === undefined)
  const verdict = isDamaged ? 'DAMAGED' : isStarting ? 'no corruption' : 'DOES NOT START'
  if (withHeadings) printText(`\n[all shards]\n${verdict}\n`)
  return { directory, isDamaged, shards: reports }
}

async function verifyOne(
  { directory, folders }: Pick<ShardStore, 'directory' | 'folders'>,
  options: VerifyArguments,
): Promise<VerificationReport> {
  const { verifyStore } = await import('../../../../workers/recovery/verify-store.ts')
  const { createByteProgress } = await import('../../byte-progress.ts')
  const { verificationReport } = await import('../../inspect/verification-report.ts')
  const { formatVerification } = await import('../../inspect/format-verification.ts')
  const form = options.quiet === true ? 'nothing' : 'bar'
  const progress = await createByteProgress(process.stderr, 'verify', form)
  const verification = await verifyStore(directory, {
    folders,
    all: options.all === true,
    bytesPerSecond: options.rate,
    onProgress: progress.show,
  }).finally(() => progress.end())
  const report = verificationReport(directory, verification)
  if (report.isDamaged || report.startError !== undefined) process.exitCode = 1
  if (options.json !== true) printText(formatVerification(report))
  return report
}
