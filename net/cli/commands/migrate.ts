import { Command, Option } from 'commander'
import type { CheckArguments } from '../migrate/check.ts'
import type { UsersArguments } from '../migrate/users.ts'

const CHECK_HELP = `
Run it on the machine of each broker, while that still serves. It changes nothing. With access
control, it needs an administrator. Each line begins with its level:
  BLOCKER   resolve it first; the exit code is 1
  STEP      do it during the switch
  CHANGE    works differently afterwards

Examples:
  agena migrate check -c broker.conf              from RocketMQ to Agena
  agena migrate check -c broker.conf --back 4.9   from Agena to RocketMQ 4.9
  agena migrate check -c broker.conf --retire     before a broker is removed for good
`

const USERS_HELP = `
A place is the address of a running broker of RocketMQ 5, or the folder conf of RocketMQ 4. The
target gets exactly the users of the source, so a revoked one stays revoked. Files of RocketMQ 4
that it replaces are kept under another name.

Examples:
  agena migrate users ~/store --from 127.0.0.1:10911      before Agena starts
  agena migrate users ~/store --from /opt/rocketmq/conf
  agena migrate users ~/store --to 127.0.0.1:10911        after RocketMQ 5 has started
  agena migrate users ~/store --to /opt/rocketmq/conf     before RocketMQ 4 starts
`

const LIGHT_QUEUES_HELP = `
Run it after a graceful stop of Agena, before RocketMQ starts with enableLmq=true. The other
direction needs no command: a broker with that setting takes the files over when it starts.

Examples:
  agena migrate light-queues ~/store
`

/** `agena migrate`. */
export function migrateCommand(): Command {
  return new Command('migrate')
    .description('Prepare a move from RocketMQ, or back to it.')
    .addCommand(checkCommand())
    .addCommand(usersCommand())
    .addCommand(lightQueuesCommand())
}

function checkCommand(): Command {
  return new Command('check')
    .description('List what would block a migration or change with it, and the remedies.')
    .requiredOption('-c, --config <file>', "the broker's broker.conf; an empty file if it has none")
    .option('--data <dir>', 'its store (default: that of the running broker)')
    .option('-b, --broker <address>', 'its address (default: listenPort on this machine)')
    .addOption(
      new Option('--back <version>', 'check the way back to RocketMQ').choices(['4.9', '5']),
    )
    .addOption(new Option('--retire', 'check that no message waits there').conflicts('back'))
    .option('--json', 'print an object with all findings')
    .addHelpText('after', CHECK_HELP)
    .action(async (options: CheckArguments) => {
      const { runCheck } = await import('../migrate/check.ts')
      await runCheck(options)
    })
}

function lightQueuesCommand(): Command {
  return new Command('light-queues')
    .description('Write lite topics, light queues and offsets as RocketMQ reads them.')
    .argument('<dir>', 'the store')
    .addHelpText('after', LIGHT_QUEUES_HELP)
    .action(async (directory: string) => {
      const { exportLightQueues } = await import('../migrate/light-queues.ts')
      await exportLightQueues(directory)
    })
}

function usersCommand(): Command {
  return new Command('users')
    .description("Copy users and ACLs between RocketMQ and Agena's store.")
    .argument('<dir>', 'the store')
    .option('--from <place>', 'replace those of the store, while Agena is stopped')
    .addOption(new Option('--to <place>', 'replace those of RocketMQ').conflicts('from'))
    .addHelpText('after', USERS_HELP)
    .action(async (directory: string, options: UsersArguments, command: Command) => {
      if (!(options.from ?? options.to)) command.error('error: give --from or --to')
      const { copyUsers } = await import('../migrate/users.ts')
      await copyUsers(directory, options)
    })
}
