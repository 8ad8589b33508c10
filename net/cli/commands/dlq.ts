import { Command } from 'commander'
import { integerArgument } from '../arguments.ts'
import type { DeadLetterArguments, ResendArguments, SkipArguments } from '../dead-letters.ts'
import { nameServersOption } from '../name-servers.ts'

const EXAMPLES = `
Dead letters are messages that a group failed to consume after all retries. Sending them again does
not remove them: they stay until the log expires.

Examples:
  agena dlq list readers                     time, id, retries, original topic and id of each
  agena dlq read readers --id 7F00…          the body of one
  agena dlq read readers --json              everything, as JSON
  agena dlq resend readers --id 7F00…        to this group only
  agena dlq resend readers --all --to-topic  to the original topics, for all their groups
  agena dlq skip readers -t Orders -q 2      the message that blocks this queue
`

const RESEND_HELP = `
The message goes to this group only, as a retry with all attempts left; with --to-topic, to all
groups of its original topic. It keeps its id and its original topic and id. A FIFO group of gRPC or
POP consumers gets no retries: use --to-topic.
`

const SKIP_HELP = `
The group's next message in the queue becomes a dead letter, and its consumers continue after it.
Later messages that they have consumed but not committed are delivered again. It prints the broker,
queue, offset and id of the message.
`

/** `agena dlq`. */
export function dlqCommand(): Command {
  return new Command('dlq')
    .description('List, read and resend the dead letters of a group, or skip a message.')
    .addCommand(
      printingCommand('list', 'List dead letters with their origins.').action(
        async (group: string, options: DeadLetterArguments) => {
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
      const { skipToDeadLetters } = await import('../dead-letters.ts')
      await skipToDeadLetters(group, options)
    })
}

function groupCommand(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .argument('<group>', 'consumer group')
    .addOption(nameServersOption())
    .option('--id <id...>', 'only these, by their id or original id')
}

function printingCommand(name: string, description: string): Command {
  return groupCommand(name, description)
    .option('--count <n>', 'stop after this number', integerArgument(1))
    .option('--json', 'print each message as a JSON object')
}
