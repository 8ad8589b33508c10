import { Command, InvalidArgumentError, Option } from 'commander'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { durationArgument, integerArgument, repeated } from '../arguments.ts'
import { nameServersOption } from '../name-servers.ts'
import type { ProduceArguments } from '../produce-messages.ts'
import { COMING_TIME_EXAMPLES, comingTimeOf } from '../time-argument.ts'

const EXAMPLES = `
Each line of standard input becomes a message, byte for byte. Empty lines are skipped.

With --input-format json, each line is a message as "agena consume --json" or "agena store export"
prints it. It is sent at once with a new id, and keeps its body, keys, tags, flag, priority, lite
topic and own properties. The messages of a queue go to one queue, in order.

Examples:
  echo 'hello' | agena produce -t Greetings
  agena produce -t Greetings --tags formal --keys 17,18 < letters.txt
  agena produce -t Greetings --property from=Ada --property to=Bo < letter.txt
  agena produce -t Greetings --delay 30s < letter.txt
  agena produce -t Greetings --at 2030-01-31T12:00Z < letter.txt
  agena produce -t Pictures --file sea.png wood.png   each file as one message
  agena produce -t Greetings --file - < letter.txt    the whole input as one message
  agena produce -t Greetings --count 1000         "message 1" to "message 1000"
  agena produce -t Greetings --sharding-key 17    all to one queue, in order
  agena produce -t Chats --lite-topic ann         to a lite topic of Chats
  agena produce -t Orders --input-format json < orders.ndjson
  agena produce -t Greetings --json               prints where each message is stored
`

/** Options that would replace a part of a printed message, or break the order of its queue. */
const OF_EACH_LINE = [
  'tags',
  'keys',
  'key',
  'priority',
  'at',
  'delay',
  'delayLevel',
  'shardingKey',
  'liteTopic',
]

/** `agena produce`. */
export function produceCommand(): Command {
  return new Command('produce')
    .description('Send messages: lines of standard input, whole files, or a number of them.')
    .requiredOption('-t, --topic <name>', 'topic')
    .addOption(nameServersOption())
    .option('-g, --group <name>', 'producer group', 'agena_cli_producer')
    .option('--tags <tag>', 'tag for the filters of consumers')
    .option('--keys <keys>', 'keys to find the messages by, separated by commas')
    .addOption(
      new Option('--key <key>', 'one key, which may contain commas (repeatable)')
        .argParser(repeated(String))
        .default([], 'none'),
    )
    .option('--priority <n>', 'priority in a priority topic', integerArgument(0))
    .addOption(
      new Option('--property <name=value>', 'another property (repeatable)')
        .argParser(repeated(propertyArgument))
        .default([], 'none'),
    )
    .addOption(
      new Option('--at <time>', 'deliver at this time: 12:30, 2030-01-31T12:00Z')
        .argParser(comingTimeArgument)
        .conflicts(['delay', 'delayLevel']),
    )
    .addOption(
      new Option('--delay <time>', 'or after this time: 500ms, 30s, 2h, 1d')
        .argParser(delayArgument)
        .conflicts('delayLevel'),
    )
    .option('--delay-level <n>', "or a level of the broker's messageDelayLevel", integerArgument(1))
    .option('--sharding-key <key>', 'send all to the queue of this key, in order')
    .addOption(
      new Option('--lite-topic <name>', 'send all to this lite topic, in order').conflicts(
        'shardingKey',
      ),
    )
    .option('--count <n>', 'send this number of test messages instead', integerArgument(1))
    .addOption(
      new Option('--file <path...>', 'send each file as one message instead').conflicts('count'),
    )
    .addOption(
      new Option('--input-format <format>', 'lines are bodies, or printed messages')
        .choices(['lines', 'json'])
        .default('lines')
        .conflicts(['count', 'file']),
    )
    .option('--in-flight <n>', 'sends in flight', integerArgument(1, 10_000), 32)
    .option('--json', 'print the result of each send as a JSON object')
    .addHelpText('after', EXAMPLES)
    .action(async (options: ProduceArguments, command: Command) => {
      const given = command.options.find(
        (option) =>
          OF_EACH_LINE.includes(option.attributeName()) &&
          command.getOptionValueSource(option.attributeName()) === 'cli',
      )
      if (options.inputFormat === 'json' && given !== undefined) {
        command.error(`error: option '${given.flags}' cannot be used with --input-format json`)
      }
      const { produceMessages } = await import('../produce-messages.ts')
      await produceMessages(options)
    })
}

function propertyArgument(text: string): [name: string, value: string] {
  const at = text.indexOf('=')
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)]
  throw new InvalidArgumentError('It must be name=value.')
}

/** In whole milliseconds. */
function delayArgument(text: string): number {
  return Math.ceil(durationArgument(text))
}

function comingTimeArgument(text: string): number {
  const timeMs = comingTimeOf(text)
  if (timeMs === undefined) {
    throw new InvalidArgumentError(`It must be a time such as ${COMING_TIME_EXAMPLES}.`)
  }
  if (timeMs > systemClock()) return timeMs
  throw new InvalidArgumentError(`It must be in the future, not ${new Date(timeMs).toISOString()}.`)
}
