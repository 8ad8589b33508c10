import process from 'node:process'
import type { Command } from 'commander'
import { createProgram } from '../../net/cli/command-line.ts'
import { fittedHelp } from '../../net/cli/help-text.ts'
import { NAME_SERVERS_VARIABLE } from '../../net/cli/name-servers.ts'
import { TIME_EXAMPLES } from '../../net/cli/time-argument.ts'

const WIDTH = 80

const INTRODUCTION = `# Command line

Every command with its \`--help\`. Results go to standard output, everything else to standard error.

- Without \`-n\`, the name servers of \`${NAME_SERVERS_VARIABLE}\` count; for \`agena broker\`
  only if its settings file names none.
- Exit code 1: the command failed. Exit code 2: invalid arguments.`

/** Texts beside the help, by command. */
const NOTES: Readonly<Record<string, string>> = {
  'agena standalone': `The settings of \`-c\` and \`--set\` are in [Settings](settings.md).`,
  'agena produce': `When a message is rejected, or you interrupt the command, it says what was sent
and where to continue.`,
  'agena consume': `Times for \`--from\` are ${TIME_EXAMPLES}; without a zone they are
local. With \`--wait\`, standard error says what it waits for.`,
  'agena store inspect': `On a narrow terminal some columns are left out; \`--json\` has them all.`,
  'agena store import': 'The input is text in UTF-8 or UTF-16.',
}

/** The text of docs/command-line.md. */
export function commandLinePage(): string {
  // The help shows the value of this variable.
  delete process.env[NAME_SERVERS_VARIABLE]
  const sections = sectionsOf(createProgram(), [])
  const unknown = Object.keys(NOTES).filter((name) => !sections.some((one) => one.name === name))
  if (unknown.length > 0) throw new Error(`there is no command ${unknown.join(', ')}`)
  return `${[INTRODUCTION, ...sections.map(({ text }) => text)].join('\n\n')}\n`
}

interface Section {
  readonly name: string
  readonly text: string
}

/** The sections of a command and its subcommands, in the order of the help. */
function sectionsOf(command: Command, parents: readonly string[]): Section[] {
  const path = [...parents, command.name()]
  const name = path.join(' ')
  const heading = `${'#'.repeat(Math.max(2, path.length))} ${name}`
  const help = `\`\`\`\n${helpOf(command)}\n\`\`\``
  const text = [heading, NOTES[name], help].filter((part) => part !== undefined).join('\n\n')
  return [{ name, text }, ...command.commands.flatMap((child) => sectionsOf(child, path))]
}

/** The output of `--help` on a terminal with {@link WIDTH} columns. */
function helpOf(command: Command): string {
  let help = ''
  command.configureOutput({
    getOutHelpWidth: () => WIDTH,
    getOutHasColors: () => false,
    writeOut: (text) => {
      help += fittedHelp(text, WIDTH)
    },
  })
  command.outputHelp()
  return help.trim()
}
