import { Command, Option } from 'commander'
import { addressesArgument, durationArgument } from '../arguments.ts'
import type { HealthArguments } from '../health.ts'
import { nameServersOption } from '../name-servers.ts'

const TIMEOUT_MS_DEFAULT = 3_000

const EXAMPLES = `
Prints a sentence, and exits with 0 if all servers are healthy, otherwise with 1. It needs no user,
also with access control. Brokers and name servers of RocketMQ only have to respond.

Examples:
  agena health                             a name server, and all brokers that it knows
  agena health --broker 127.0.0.1:10911    this broker only
  agena health --local                     name server and broker of this machine or container
  agena health --local --liveness          exit code 1 only if a restart may help
  agena health --local --wait 60s          waits until they are healthy, for scripts
`

/** `agena health`. */
export function healthCommand(): Command {
  return new Command('health')
    .description('Check the health of name servers and brokers.')
    .addOption(nameServersOption())
    .addOption(
      new Option('-b, --broker <addresses>', "only these brokers, separated by ';'").argParser(
        addressesArgument,
      ),
    )
    .addOption(
      new Option(
        '--local',
        'only what runs on this machine: a name server at port 9876, a broker at 10911, or both',
      ).conflicts('broker'),
    )
    .option('--liveness', 'ignore what no restart can improve, such as a full disk')
    .option('--json', 'print an object with all checks')
    .option('--timeout <time>', 'timeout of each request', durationArgument, TIMEOUT_MS_DEFAULT)
    .option('--wait <time>', 'retry for this long until all are healthy', durationArgument)
    .addHelpText('after', EXAMPLES)
    .action(async (options: HealthArguments) => {
      const { runHealth } = await import('../health.ts')
      await runHealth(options)
    })
}
