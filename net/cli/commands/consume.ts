import { Command, InvalidArgumentError, Option } from 'commander'
import type { ConsumeFrom } from '../../client/index.ts'
import { integerArgument } from '../arguments.ts'
import type { ConsumeArguments } from '../consume-messages.ts'
import { nameServersOption } from '../name-servers.ts'
import { TIME_EXAMPLES, timeOf } from '../time-argument.ts'

const EXAMPLES = `
With -g, the members of the group share the messages, and the broker stores the group's offsets;
--from then applies only to queues without an offset. Without -g, the command gets every message
from that place on, and no offset is stored.
In a lite topic, a new group starts at the first message.

Examples:
  agena consume -t Greetings                            only new messages
  agena consume -t Greetings --from first --count 10
  agena consume -t Greetings --from -1h                 from the last hour on
  agena consume -t Greetings --from '2026-01-31 12:00' --json
  agena consume -t Greetings -g readers --from first --tags 'formal || polite'
  agena consume -t Chats -g gateways --lite-topic ann bo
  agena consume -t Chats --lite-lag
`

/** `agena consume`. */
export function consumeCommand(): Command {
  return new Command('consume')
    .description('Print messages as they arrive, one per line, until Ctrl+C.')
    .requiredOption('-t, --topic <name>', 'topic')
    .addOption(nameServersOption())
    .option('-g, --group <name>', 'consumer group (default: none)')
    .option('--from <place>', "'first', 'last' or a time such as -1h", fromArgument, 'last')
    .option('--tags <expression>', "only messages with these tags, 'a || b'", '*')
    .addOption(
      new Option('--lite-topic <name...>', "only these lite topics; '*' for all").conflicts('tags'),
    )
    .addOption(
      new Option('--lite-lag', 'list the lite topics with the largest lag instead').conflicts([
        'liteTopic',
        'tags',
        'from',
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
      const { consumeMessages, printLiteLags } = await import('../consume-messages.ts')
      await (options.liteLag === true ? printLiteLags(options) : consumeMessages(options))
    })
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
