import { Command, Option } from 'commander'
import { durationArgument, portArgument } from '../arguments.ts'
import type { ConsoleArguments } from '../console.ts'
import { nameServersOption } from '../name-servers.ts'
import { hostNameOption } from '../repeated-options.ts'

const EXAMPLES = `
Examples:
  agena console                            for the cluster of 127.0.0.1:9876
  agena console -n 10.0.0.1:9876           for any RocketMQ cluster, with Java's brokers, too
  agena console --host 0.0.0.0 --read-only --access-control off
      for everybody in the network

When it can be opened, it prints one line on standard output:
  agena ready console=http://HOST:PORT pid=N in=MS ms
Everybody who reaches the console may change the cluster, unless the brokers have access control: it
then asks for a user. So without that, --host needs --read-only and --access-control off.
`

/** `agena console`. */
export function consoleCommand(): Command {
  return new Command('console')
    .description('Serve the web console, which monitors and administers a cluster.')
    .addOption(nameServersOption())
    .option('--host <address>', 'address to listen on', '127.0.0.1')
    .addOption(hostNameOption('--host-name'))
    .option(
      '-p, --port <port>',
      'port, 0 for a free one (default: 8082, or the next)',
      portArgument,
    )
    .option(
      '--late <duration>',
      'consumer lag that counts as a problem (default: 1m)',
      durationArgument,
    )
    .option('--read-only', 'reject every change')
    .addOption(
      new Option('--access-control <mode>', 'off lets other hosts read without a user')
        .choices(['off', 'report', 'enforce'])
        .env('AGENA_ACCESS_CONTROL'),
    )
    .addHelpText('after', EXAMPLES)
    .action(async (options: ConsoleArguments) => {
      const { runConsole } = await import('../console.ts')
      await runConsole(options)
    })
}
