import { Command } from 'commander'
import type { LagArguments } from '../group-lags.ts'
import { nameServersOption } from '../name-servers.ts'

const EXAMPLES = `
LAG counts the messages that a group has not committed or acknowledged; consumers commit every few
seconds. BEHIND is the age of the oldest one. Retries of a pulling group count once they are due.
Broadcasting groups are not listed: only their consumers know their offsets.
If a broker is missing, the figures are lower bounds, and the exit code is 1.

Examples:
  agena lag
  agena lag -g billing --json
`

/** `agena lag`. */
export function lagCommand(): Command {
  return new Command('lag')
    .description('Show how far consumer groups are behind, the worst first.')
    .addOption(nameServersOption())
    .option('-g, --group <name>', 'only this group')
    .option('-t, --topic <name>', 'only this topic')
    .option('--json', 'print each row as a JSON object')
    .addHelpText('after', EXAMPLES)
    .action(async (options: LagArguments) => {
      const { printLags } = await import('../group-lags.ts')
      await printLags(options)
    })
}
