import { Command } from 'commander'

const HELP = `
The subcommands, their options and their output are those of mqadmin: in a script, replace
"mqadmin" by "agena admin". Besides, all have --json. They work with Apache RocketMQ's brokers too.

Examples:
  agena admin                         all subcommands
  agena admin topicStatus --help      the options of one
  agena admin clusterList -n ns1:9876
  agena admin topicStatus -t Orders --json
`

/** `agena admin`, which parses its arguments itself. */
export function adminCommand(): Command {
  return new Command('admin')
    .description('Administer a cluster, as with mqadmin.')
    .usage('[subcommand] [options]')
    .argument('[words...]')
    .allowUnknownOption()
    .helpOption(false)
    .addHelpText('after', HELP)
    .action(async (_words: readonly string[], _options: object, command: Command) => {
      const { runAdmin } = await import('../admin/run-admin.ts')
      await runAdmin(command.args)
    })
}
