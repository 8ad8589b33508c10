import { Command, InvalidArgumentError } from 'commander'
import { integerArgument } from '../arguments.ts'
import type { DeadLetterArguments, PurgeArguments, ResendArguments } from '../dead-letters.ts'
import { nameServersOption } from '../name-servers.ts'
import type { SkipArguments } from '../skip-message.ts'
import { TIME_EXAMPLES, timeOf } from '../time-argument.ts'

const EXAMPLES = `
Dead letters are messages that a group failed to consume after all retries. They stay until they
are resent, purged, or consumed from their topic.

Examples:
  agena dlq list                             those of all groups
  agena dlq list readers                     time, id, retries, original topic and id of each
  agena dlq read readers --id 7F00…          the body of one
  agena dlq read readers --json              everything, as JSON
  agena dlq resend readers --id 7F00…        to this group only
  agena dlq resend readers --all --to-topic  to the original topics, for all their groups
  agena dlq purge readers --until -30d       discards the old ones
  agena dlq skip readers -t Orders -q 2      the message that blocks this queue
`

const RESEND_HELP = `
The message goes to this group only, as a retry with all attempts left; with --to-topic, to all
groups of its original topic. It keeps its id and its original topic and id. The command fails for
a group that reads no retries, such as one of polling, broadcasting, lite or FIFO POP consumers.
`

const SKIP_HELP = `
The group's next message in the queue becomes a dead letter, and its consumers continue after it.
Later messages that they have consumed but not committed are delivered again. It prints the broker,
queue, offset and id of the message.
`

/** `agena dlq`. */
export function dlqCommand(): Command {
  return new Command('dlq')
    .description('List, read, resend and purge dead letters, or skip a message.')
    .addCommand(
      printingCommand('list', 'List dead letters with their origins.', '[group]').action(
        async (group: string | undefined, options: DeadLetterArguments) => {
          const { listDeadLetters } = await import('../dead-letters.ts')
          await listDeadLetters(group, options)
        },
      ),
    )
    .addCommand(
      printingCommand('read', 'Print the bodies of dead letters.').action(
        async (group: string, options: DeadLetterArguments) => {
          const { readDeadLetters } = await import('../dead-letters.ts')
          await readDeadLetters(group, options)
        },
      ),
    )
    .addCommand(
      groupCommand('resend', 'Resend dead letters.')
        .option('--all', 'all dead letters of the group')
        .option('--to-topic', 'to their original topic, for all its groups')
        .addHelpText('after', RESEND_HELP)
        .action(async (group: string, options: ResendArguments) => {
          const { resendDeadLetters } = await import('../dead-letters.ts')
          await resendDeadLetters(group, options)
        }),
    )
    .addCommand(
      groupCommand('purge', 'Discard dead letters.')
        .option('--all', 'all dead letters of the group')
        .action(async (group: string, options: PurgeArguments) => {
          const { purgeDeadLetters } = await import('../dead-letters.ts')
          await purgeDeadLetters(group, options)
        }),
    )
    .addCommand(skipCommand())
    .addHelpText('after', EXAMPLES)
}

function skipCommand(): Command {
  return new Command('skip')
    .description('Make a dead letter of the message that blocks a queue.')
    .argument('<group>', 'consumer group')
    .addOption(nameServersOption())
    .requiredOption('-t, --topic <topic>', 'topic of the queue')
    .option('-q, --queue <id>', 'number of the queue', integerArgument(0))
    .option('--lite-topic <name>', 'a lite topic of the topic, instead of a queue')
    .option('-b, --broker <name>', 'name of its broker, if several have such a message')
    .option('-o, --offset <n>', 'fail unless the message has this offset', integerArgument(0))
    .option('--dry-run', 'only print the message')
    .addHelpText('after', SKIP_HELP)
    .action(async (group: string, options: SkipArguments) => {
      const { skipToDeadLetters } = await import('../skip-message.ts')
      await skipToDeadLetters(group, options)
    })
}

function groupCommand(name: string, description: string, group = '<group>'): Command {
  return new Command(name)
    .description(description)
    .argument(group, 'consumer group')
    .addOption(nameServersOption())
    .option('--id <id...>', 'only these, by their id or original id')
    .option('--key <key...>', 'only those with one of these keys')
    .option('--since <time>', 'only those that failed then or later', pastTime)
    .option('--until <time>', 'only those that failed then or earlier', pastTime)
}

function pastTime(text: string): number {
  const timeMs = timeOf(text)
  if (timeMs === undefined) throw new InvalidArgumentError(`Use a time such as ${TIME_EXAMPLES}.`)
  return timeMs
}

function printingCommand(name: string, description: string, group?: string): Command {
  return groupCommand(name, description, group)
    .option('--count <n>', 'stop after this number', integerArgument(1))
    .option('--json', 'print each message as a JSON object')
}
