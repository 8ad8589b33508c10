import { Command, InvalidArgumentError, Option } from 'commander'
import { parseExpectedGroup } from '../../protocol/expected-brokers.ts'
import type { ExpectedGroup } from '../../protocol/health.ts'
import { addressesArgument, durationArgument } from '../arguments.ts'
import type { HealthArguments } from '../health/run-health.ts'
import { nameServersOption } from '../name-servers.ts'

const TIMEOUT_MS_DEFAULT = 3_000

const EXAMPLES = `
Prints a sentence, and exits with 0 if all servers are healthy, otherwise with 1: for example if a
master cannot acknowledge sends, or a broker is missing. It needs no user, also with access control.
Brokers and name servers of RocketMQ only have to respond.

Examples:
  agena health                             a name server, and all brokers that it knows
  agena health --broker 127.0.0.1:10911    this broker only
  agena health --local                     name server and broker of this machine or container
  agena health --local --liveness          exit code 1 only if a restart may help
  agena health --local --wait 60s          waits until they are healthy, for scripts
  agena health --expect 'orders:3;logs'    fails without these brokers
  agena health --forget logs               after this broker was removed on purpose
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
        'only what runs on this machine: at ports 9876 and 10911, or those in AGENA_ADDRESS_FILE',
      ).conflicts('broker'),
    )
    .addOption(
      new Option('--expect <brokers>', "also expect these: NAME or NAME:REPLICAS, separated by ';'")
        .argParser(groupsArgument)
        .conflicts(['broker', 'local']),
    )
    .addOption(
      new Option(
        '--forget <name>',
        'make name servers forget the missing brokers of this name',
      ).conflicts(['broker', 'local']),
    )
    .option('--liveness', 'ignore what no restart can improve, such as a full disk')
    .option('--json', 'print an object with all checks')
    .option('--timeout <time>', 'timeout of each request', durationArgument, TIMEOUT_MS_DEFAULT)
    .option('--wait <time>', 'retry for this long until all are healthy', durationArgument)
    .addHelpText('after', EXAMPLES)
    .action(async (options: HealthArguments) => {
      const { runHealth } = await import('../health/run-health.ts')
      await runHealth(options)
    })
}

function groupsArgument(text: string): ExpectedGroup[] {
  return text.split(/[;,]/).map((entry) => {
    const group = parseExpectedGroup(entry.trim())
    if (group !== undefined) return group
    throw new InvalidArgumentError("It must be broker names such as 'orders:3;logs'.")
  })
}
