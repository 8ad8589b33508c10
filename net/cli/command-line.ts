import process from 'node:process'
import { Command, CommanderError } from 'commander'
import { AGENA_VERSION } from '../../engine/base/version.ts'
import { adminCommand } from './commands/admin.ts'
import { benchCommand } from './commands/bench.ts'
import { brokerCommand } from './commands/broker.ts'
import { completionCommand } from './commands/completion.ts'
import { consoleCommand } from './commands/console.ts'
import { consumeCommand } from './commands/consume.ts'
import { dlqCommand } from './commands/dlq.ts'
import { healthCommand } from './commands/health.ts'
import { lagCommand } from './commands/lag.ts'
import { migrateCommand } from './commands/migrate.ts'
import { namesrvCommand } from './commands/namesrv.ts'
import { produceCommand } from './commands/produce.ts'
import { standaloneCommand } from './commands/standalone.ts'
import { storeCommand } from './commands/store/store.ts'
import { timerCommand } from './commands/timer.ts'
import { transactionCommand } from './commands/transaction.ts'
import { unsetVoidVariables } from './environment.ts'
import { EXIT_FAILURE, EXIT_USAGE } from './exit-codes.ts'
import { reportFailure } from './failure.ts'
import { fittedHelp } from './help-text.ts'
import { outlastOutputErrors } from './output-errors.ts'

const DESCRIPTION =
  'Apache RocketMQ in one process: name server, broker, producer, consumer, benchmarks.'
const EXAMPLES = `
Environment:
  AGENA_ACCESS_KEY, AGENA_SECRET_KEY   user and password, for brokers with access control
  AGENA_TLS=true                       encrypt connections
  AGENA_TLS_CA, _CERT, _KEY            PEM files: CA, and certificate and key for mutual TLS
  AGENA_TLS_SERVER_NAME                name in the certificates of the servers
  AGENA_FLUSH_DISK_TYPE and so on      settings of a server; with _FILE, read from a file
  AGENA_DEBUG=1                        show the stack of an error
`

/** The commands, in the order of the help. */
const COMMANDS = [
  standaloneCommand,
  namesrvCommand,
  brokerCommand,
  consoleCommand,
  healthCommand,
  produceCommand,
  consumeCommand,
  lagCommand,
  adminCommand,
  dlqCommand,
  timerCommand,
  transactionCommand,
  benchCommand,
  storeCommand,
  migrateCommand,
  completionCommand,
]

/** Runs the command in `argv`. The process ends with its exit code. */
export async function runCommandLine(argv: readonly string[]): Promise<void> {
  outlastOutputErrors()
  try {
    await createProgram().parseAsync(argv)
  } catch (error) {
    if (error instanceof CommanderError) {
      // Commander has printed the error or the help.
      process.exitCode = error.exitCode === 0 ? 0 : EXIT_USAGE
      return
    }
    reportFailure(error)
    // The failed command may have left something open, which would keep the process alive.
    process.exit(EXIT_FAILURE)
  }
}

/** The program with all its commands, which load their code when they run. */
export function createProgram(): Command {
  const program = new Command('agena')
    .description(DESCRIPTION)
    .version(AGENA_VERSION, '--version', 'print the version')
    .helpOption('-h, --help', 'show help')
    .addHelpText('after', EXAMPLES)
    .hook('preSubcommand', (_, command) => unsetVoidVariables(command))
  for (const command of COMMANDS) program.addCommand(command())
  configureOutput(program)
  return program
}

/** Throws errors in arguments, after a hint at the help, and wraps the help for the terminal. */
function configureOutput(command: Command): void {
  command.exitOverride().showHelpAfterError('(--help shows how to use it)')
  command.configureOutput({ writeOut: (text) => process.stdout.write(fittedHelp(text)) })
  for (const child of command.commands) configureOutput(child)
}
