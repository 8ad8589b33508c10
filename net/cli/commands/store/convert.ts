import { join } from 'node:path'
import process from 'node:process'
import type { Command } from 'commander'
import type { ConfigFile } from '../../../protocol/properties-file.ts'
import { configFileOf } from '../../broker-arguments.ts'
import { createStoreCommand } from '../../log-folder-arguments.ts'
import { printText } from '../../terminal.ts'

const EXAMPLES = `
For a store that RocketMQ wrote with enableDLegerCommitLog=true. Its broker must be stopped. The
source stays unchanged. Queue offsets stay the same, but offset message ids change. After an
interruption, run the command again. See docs/migration.md.

Examples:
  agena store convert ~/store --dry-run
      shows the last entry, to choose a member after a crash
  agena store convert ~/store /data/agena -c broker.conf
      also writes /data/agena/broker.conf
`

/** The new file contains the passwords of the old one. */
const CONFIG_MODE = 0o600

interface ConvertArguments {
  readonly config?: string
  readonly dryRun?: boolean
  readonly quiet?: boolean
}

/** `agena store convert`. */
export function convertCommand(): Command {
  const description = 'convert a DLedger store into a new, ordinary one'
  return createStoreCommand('convert', description, 'the DLedger store: the folder of dledger-*/')
    .argument('[target]', 'a new or empty folder')
    .option('-c, --config <file>', "the member's broker.conf, for its log folders and settings")
    .option('--dry-run', 'only read and verify the source')
    .option('--quiet', 'show no progress')
    .addHelpText('after', EXAMPLES)
    .action(convert)
}

async function convert(
  source: string,
  given: string | undefined,
  options: ConvertArguments,
  command: Command,
): Promise<void> {
  const isDryRun = options.dryRun === true
  if (!isDryRun && !given) command.error("error: missing required argument 'target'")
  const target = isDryRun ? undefined : given
  const { convertStore } = await import('../../convert/convert-store.ts')
  const { sourceFoldersOf } = await import('../../convert/converted-config.ts')
  const { formatConversion } = await import('../../convert/format-conversion.ts')
  const { createByteProgress } = await import('../../byte-progress.ts')
  const file = await configFileOf(options)
  const folders = sourceFoldersOf(file?.properties ?? [])
  const form = options.quiet === true ? 'nothing' : 'bar'
  const progress = await createByteProgress(process.stderr, 'convert', form)
  let findings: string
  try {
    findings = formatConversion(
      convertStore({ source, target, folders, onProgress: progress.show }),
    )
  } finally {
    progress.end()
  }
  printText(findings)
  if (target === undefined) printText('dry run: nothing was written\n')
  else printText(`converted into ${target}\n${await writeSettings(file, target)}`)
}

/** @returns the next steps */
async function writeSettings(file: ConfigFile | undefined, target: string): Promise<string> {
  const { replaceFile } = await import('../../../../engine/base/replace-file.ts')
  const { formatJavaProperties } = await import('../../../protocol/java-properties.ts')
  const { convertedSettings } = await import('../../convert/converted-config.ts')
  const { formatNextSteps } = await import('../../convert/format-conversion.ts')
  const settings = convertedSettings(file?.properties ?? [], target)
  const path = file && join(target, 'broker.conf')
  if (path !== undefined) await replaceFile(path, formatJavaProperties(settings), CONFIG_MODE)
  return formatNextSteps(settings, path)
}
