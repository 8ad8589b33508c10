import { Command, InvalidArgumentError, Option } from 'commander'
import { systemClock } from '../../../engine/base/real-timers.ts'
import type { ConsumeFrom } from '../../client/index.ts'
import { durationArgument, integerArgument } from '../arguments.ts'
import type { ConsumeUntil } from '../consume-end.ts'
import type { ConsumeArguments } from '../consume-messages.ts'
import { nameServersOption } from '../name-servers.ts'
import { TIME_EXAMPLES, timeOf } from '../time-argument.ts'

const EXAMPLES = `
With -g, the members of the group share the messages, and the broker stores the group's offsets;
--from then applies only to queues without an offset. Without -g, the command gets every message
from that place on, and no offset is stored.
In a lite topic, a new group starts at the first message.

--until end stops at the end that the topic has at the start; a time stops before the messages that
are stored from then on. Unless that time is in the future, --from is 'first' by default. The
command fails if a broker is missing, or stays away for 30 s. With -g, it also waits for the
queues of other members.

Examples:
  agena consume -t Greetings                            only new messages
  agena consume -t Greetings --from first --count 10
  agena consume -t Greetings --until end                all that is there
  agena consume -t Greetings --until +10m               for ten minutes
  agena consume -t Greetings --from -1h                 from the last hour on
  agena consume -t Greetings --from '2026-01-31 12:00' --json
  agena consume -t Greetings -g readers --from first --tags 'formal || polite'
  agena consume -t Chats -g gateways --lite-topic ann bo
  agena consume -t Chats --lite-lag
`

/** `agena consume`. */
export function consumeCommand(): Command {
  return new Command('consume')
    .description('Print messages as they arrive, one per line, until Ctrl+C or --until.')
    .requiredOption('-t, --topic <name>', 'topic')
    .addOption(nameServersOption())
    .option('-g, --group <name>', 'consumer group (default: none)')
    .option('--from <place>', "'first', 'last' or a time such as -1h", fromArgument, 'last')
    .option('--until <place>', "stop at 'end', or a time such as -1h or +10m", untilArgument)
    .option('--tags <expression>', "only messages with these tags, 'a || b'", '*')
    .addOption(
      new Option('--lite-topic <name...>', "only these lite topics; '*' for all").conflicts('tags'),
    )
    .addOption(
      new Option('--lite-lag', 'list the lite topics with the largest lag instead').conflicts([
        'liteTopic',
        'tags',
        'from',
        'until',
        'count',
        'wait',
      ]),
    )
    .option('--count <n>', 'stop after this number of messages', integerArgument(1))
    .option('--wait', 'wait until the name server and the topic exist')
    .option('--json', 'print each message as a JSON object')
    .addHelpText('after', EXAMPLES)
    .action(async (options: ConsumeArguments, command: Command) => {
      const isLiteGroup = options.group !== undefined && options.liteTopic !== undefined
      if (
        isLiteGroup &&
        command.getOptionValueSource('from') === 'cli' &&
        options.from !== 'first'
      ) {
        command.error(
          'error: a group starts at the first message of a lite topic: omit --from or -g',
        )
      }
      if (isLiteGroup && options.until !== undefined) {
        command.error('error: a group has no end in lite topics: omit --until or -g')
      }
      const from = startOf(options, command)
      const { consumeMessages, printLiteLags } = await import('../consume-messages.ts')
      await (options.liteLag === true
        ? printLiteLags(options)
        : consumeMessages({ ...options, from }))
    })
}

/** Rejects a range that cannot have a message. */
function startOf({ from, group, until }: ConsumeArguments, command: Command): ConsumeFrom {
  if (until === undefined) return from
  const untilMs = until === 'end' ? systemClock() : until.getTime()
  const isPast = untilMs <= systemClock()
  if (command.getOptionValueSource('from') !== 'cli') return isPast ? 'first' : from
  const isEmpty = from === 'last' ? isPast : from !== 'first' && from.getTime() >= untilMs
  if (isEmpty && group === undefined) command.error('error: --from must be before --until')
  return from
}

function untilArgument(text: string): ConsumeUntil {
  const given = text.trim()
  if (given.toLowerCase() === 'end' || PLACES[given.toLowerCase()] === 'last') return 'end'
  if (/^[\d.]+[a-z]+$/i.test(given)) {
    throw new InvalidArgumentError(`It needs a sign: -${given} is the past, +${given} the future.`)
  }
  const timeMs = given.startsWith('+')
    ? systemClock() + durationArgument(given.slice(1))
    : timeOf(given)
  if (timeMs !== undefined) return new Date(timeMs)
  throw new InvalidArgumentError(`It must be 'end' or a time such as +10m, ${TIME_EXAMPLES}.`)
}

const PLACES: Readonly<Record<string, ConsumeFrom>> = {
  first: 'first',
  earliest: 'first',
  oldest: 'first',
  last: 'last',
  latest: 'last',
  now: 'last',
}

function fromArgument(text: string): ConsumeFrom {
  const place = PLACES[text.trim().toLowerCase()]
  if (place !== undefined) return place
  const timeMs = timeOf(text)
  if (timeMs !== undefined) return new Date(timeMs)
  throw new InvalidArgumentError(`It must be 'first', 'last' or a time such as ${TIME_EXAMPLES}.`)
}
