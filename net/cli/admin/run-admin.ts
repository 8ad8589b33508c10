/** The work of `agena admin`. */
import process from 'node:process'
import { CommanderError } from 'commander'
import { didYouMean } from '../../../engine/base/closest-name.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { AdminClient } from '../../client/admin/index.ts'
import { clusterOptions } from '../cluster-options.ts'
import { EXIT_FAILURE } from '../exit-codes.ts'
import { failureLine, reportFailure } from '../failure.ts'
import { outputWidth } from '../output-width.ts'
import { printLine } from '../print-message.ts'
import { joinRows, printNote } from '../terminal.ts'
import { withAdvice } from './advice.ts'
import { type AdminArguments, parseArguments } from './arguments.ts'
import { helpOf, overview } from './help.ts'
import type { AdminContext, Subcommand } from './subcommand.ts'
import { FAMILIES, findSubcommand, SUBCOMMANDS } from './subcommands.ts'
import { UsageError } from './usage-error.ts'

/** Prints a text and a line break. */
export type Print = (text: string) => Promise<void>

const HELP_WORDS = ['help', '-h', '--help']

/**
 * Runs a subcommand, or shows help.
 * @param words the words after `agena admin`
 * @throws {CommanderError} for a command line that cannot be understood, after its message
 */
export async function runAdmin(words: readonly string[], print: Print = printLine): Promise<void> {
  const isHelp = HELP_WORDS.includes(words[0] ?? 'help')
  const [name, ...options] = isHelp ? words.slice(1) : words
  if (name === undefined) return print(overview(FAMILIES, outputWidth()))
  const subcommand = findSubcommand(name)
  if (subcommand === undefined) {
    const names = SUBCOMMANDS.map((known) => known.name)
    throw usageFailure(undefined, `there is no command ${name}${didYouMean(name, names)}`)
  }
  const given = understood(subcommand, isHelp ? ['--help'] : options)
  if (given.wantsHelp) return print(helpOf(subcommand, outputWidth()))
  for (const word of given.ignored) {
    printNote(`${subcommand.name}: ignored ${word}, which belongs to no option`)
  }
  await execute(subcommand, given, print)
}

function understood(subcommand: Subcommand, words: readonly string[]): AdminArguments {
  try {
    return parseArguments(subcommand, words)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    throw usageFailure(subcommand, error.message)
  }
}

async function execute(
  subcommand: Subcommand,
  { isJson, nameServers, options }: AdminArguments,
  print: Print,
): Promise<void> {
  const cluster = clusterOptions(nameServers.join(';'))
  const reported = new Set<string>()
  const warnings = new Set<string>()
  const context: AdminContext = {
    cluster,
    isJson,
    warn: (text) => {
      if (!warnings.has(text)) printNote(`warning: ${text}`)
      warnings.add(text)
    },
    hasFailed: () => reported.size > 0,
    report: (error) => {
      process.exitCode = EXIT_FAILURE
      const advised = withAdvice(error, subcommand, options)
      const line = failureLine(advised)
      // Many topics may fail for the same reason.
      if (!reported.has(line)) reportFailure(advised)
      reported.add(line)
    },
  }
  const show = async (value: unknown): Promise<void> => {
    const lines = isJson ? [jsonOf(value)] : subcommand.text(value, options)
    if (lines.length > 0) await print(joinRows(lines))
  }
  try {
    await using admin = new AdminClient({ ...cluster, logger: silentLogger })
    const answer = subcommand.ask(admin, options, context)
    if (Symbol.asyncIterator in answer) for await (const value of answer) await show(value)
    else await show(await answer)
  } catch (error) {
    if (error instanceof UsageError) throw usageFailure(subcommand, error.message)
    throw withAdvice(error, subcommand, options)
  }
}

/** JSON with maps as objects. */
function jsonOf(value: unknown): string {
  const plain = (_: string, item: unknown) =>
    item instanceof Map ? Object.fromEntries(item) : item
  return JSON.stringify(value ?? null, plain)
}

/** Prints the message, and ends the command as wrong arguments do. */
function usageFailure(subcommand: Subcommand | undefined, message: string): CommanderError {
  const command = ['agena admin', subcommand?.name ?? []].flat().join(' ')
  printNote(`error: ${message}`)
  printNote(`(${command} --help shows how to use it)`)
  return new CommanderError(1, 'agena.admin.usage', message)
}
