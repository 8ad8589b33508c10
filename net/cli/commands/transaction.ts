import { Command } from 'commander'
import { integerArgument } from '../arguments.ts'
import { nameServersOption } from '../name-servers.ts'
import type { OpenTransactionArguments } from '../open-transactions.ts'

const EXAMPLES = `
A transactional message waits until its producer commits it or rolls it back. When that does not
happen, the broker sends transaction checks to the connected producers of its group.

Examples:
  agena transaction list --group payers
  agena transaction commit 7F00…            consumers get the message
  agena transaction rollback 7F00… 7F01…    the messages are discarded
`

const LIST_HELP = `
Each line has the time of the send, the message id, the topic, the producer group, the number of
checks since the broker started, the last result (unknown, or none), and the connected producers.
`

const DECISION_HELP = `
Check the application's database first: the broker does not know how the transaction ended.
A decided transaction stays as it is. This also decides transactions that the broker has abandoned.
`

const COUNT_DEFAULT = 100

/** `agena transaction`. */
export function transactionCommand(): Command {
  return new Command('transaction')
    .description('List open transactions, and commit them or roll them back.')
    .addCommand(
      new Command('list')
        .description('List open transactions, the oldest first.')
        .addOption(nameServersOption())
        .option('--cluster <name>', 'only on the brokers of this cluster')
        .option('--topic <topic>', 'only for this topic')
        .option('--group <group>', 'only of this producer group')
        .option('--count <n>', 'stop after this number', integerArgument(1), COUNT_DEFAULT)
        .option('--after <place>', 'continue a list, with the position that it printed')
        .option('--json', 'print each transaction as a JSON object')
        .addHelpText('after', LIST_HELP)
        .action(async (options: OpenTransactionArguments) => {
          const { listTransactions } = await import('../open-transactions.ts')
          await listTransactions(options)
        }),
    )
    .addCommand(decisionCommand('commit', 'Commit transactions: consumers get their messages.'))
    .addCommand(
      decisionCommand('rollback', 'Roll transactions back: their messages are discarded.'),
    )
    .addHelpText('after', EXAMPLES)
}

function decisionCommand(name: 'commit' | 'rollback', description: string): Command {
  return new Command(name)
    .description(description)
    .argument('<id...>', 'message ids')
    .addOption(nameServersOption())
    .option('--cluster <name>', 'only on the brokers of this cluster')
    .addHelpText('after', DECISION_HELP)
    .action(
      async (
        ids: readonly string[],
        options: Pick<OpenTransactionArguments, 'cluster' | 'namesrv'>,
      ) => {
        const { decideTransactions } = await import('../open-transactions.ts')
        await decideTransactions(ids, name === 'commit', options)
      },
    )
}
