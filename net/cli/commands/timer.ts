import { Command, InvalidArgumentError, Option } from 'commander'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { durationArgument, integerArgument } from '../arguments.ts'
import { nameServersOption } from '../name-servers.ts'
import { COMING_TIME_EXAMPLES, comingTimeOf } from '../time-argument.ts'
import type { CancelArguments, WaitingArguments } from '../waiting-messages.ts'

const EXAMPLES = `
These are messages with a delivery time, and messages at a delay level, including the retries of
consumer groups.

Examples:
  agena timer list                            time, id, topic, delay level and keys of each
  agena timer list --topic Orders --until 1h  due within the next hour
  agena timer list --key 4711 --json
  agena timer cancel 7F00…                    by message id
  agena timer cancel --topic Orders           only counts them
  agena timer cancel --topic Orders --all
`

const CANCEL_HELP = `
A cancelled message is never delivered, even after a restart. Without an id and without --all, the
command only counts the messages.
`

const COUNT_DEFAULT = 100
const DURATION = /^\+?(\d+(?:\.\d+)?(?:ms|[smhd]))$/

/** `agena timer`. */
export function timerCommand(): Command {
  return new Command('timer')
    .description('List and cancel scheduled messages.')
    .addCommand(
      waitingCommand('list', 'List scheduled messages, the next ones first.')
        .option('--count <n>', 'stop after this number', integerArgument(1), COUNT_DEFAULT)
        .option('--after <place>', 'continue a list, with the position that it printed')
        .option('--json', 'print each message as a JSON object')
        .action(async (options: WaitingArguments) => {
          const { listWaiting } = await import('../waiting-messages.ts')
          await listWaiting(options)
        }),
    )
    .addCommand(
      waitingCommand('cancel', 'Cancel scheduled messages.')
        .argument('[id...]', 'message ids')
        .option('--all', 'all messages that the options select')
        .addHelpText('after', CANCEL_HELP)
        .action(async (ids: readonly string[], options: CancelArguments) => {
          const { cancelWaiting } = await import('../waiting-messages.ts')
          await cancelWaiting(ids, options)
        }),
    )
    .addHelpText('after', EXAMPLES)
}

function waitingCommand(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .addOption(nameServersOption())
    .option('--cluster <name>', 'only on the brokers of this cluster')
    .option('--topic <topic>', 'only for this topic')
    .option('--key <key>', 'only with this key')
    .addOption(dueOption('--from <time>', 'only due then or later: 10m, 12:30, 2030-01-31'))
    .addOption(dueOption('--until <time>', 'only due then or earlier'))
}

function dueOption(flags: string, description: string): Option {
  return new Option(flags, description).argParser(dueArgument)
}

/** A time to come, in ms since 1970. A duration counts from now on. */
function dueArgument(text: string): number {
  const duration = DURATION.exec(text.trim())?.[1]
  const timeMs =
    duration === undefined ? comingTimeOf(text) : systemClock() + durationArgument(duration)
  if (timeMs !== undefined) return timeMs
  throw new InvalidArgumentError(`It must be a time such as 10m, ${COMING_TIME_EXAMPLES}.`)
}
