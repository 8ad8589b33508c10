import process from 'node:process'
import { Argument, Command } from 'commander'
import { SCRIPTS, SHELLS, type Shell } from '../completion/shells.ts'

const EXAMPLES = `
Tab then completes commands, options, and the names of topics, groups, clusters and brokers.

Examples:
  source <(agena completion bash)     in ~/.bashrc
  source <(agena completion zsh)      in ~/.zshrc, after compinit
  agena completion fish | source      in ~/.config/fish/config.fish
`

/** `agena completion`. */
export function completionCommand(): Command {
  return new Command('completion')
    .description('Print a completion script for your shell.')
    .addArgument(new Argument('<shell>', 'the shell').choices(SHELLS))
    .argument('[words...]', 'print what continues this command line instead')
    .addHelpText('after', EXAMPLES)
    .action(async (shell: Shell, words: readonly string[], _options: object, command: Command) => {
      if (words.length === 0) {
        process.stdout.write(SCRIPTS[shell])
        return
      }
      const { printCandidates } = await import('../completion/complete.ts')
      await printCandidates(shell, command.parent ?? command, words)
    })
}
