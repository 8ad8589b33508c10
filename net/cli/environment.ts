/** Divides the variables `AGENA_*` between a command's options and a server's settings. */
import process from 'node:process'
import type { Command } from 'commander'
import { type Environment, isServiceLink } from '../settings/environment.ts'

/** Options of all commands that run a server. */
export interface EnvironmentArguments {
  /** The variables that may be settings. */
  readonly environment?: Environment
}

/** Variables of the commands that connect to a cluster, and of `deploy/compose.yaml`. */
const OTHER_VARIABLE =
  /^AGENA_(ACCESS_KEY|SECRET_KEY|DEBUG|HOST|TLS(_CA|_CERT|_KEY|_KEY_PASSWORD|_SERVER_NAME)?)$/

/**
 * Adds {@link EnvironmentArguments} to the options of a command.
 * @param ownNames variables that it reads without an option
 */
export function withEnvironment(command: Command, ...ownNames: readonly string[]): Command {
  return command.hook('preAction', () => {
    const taken = new Set([
      'AGENA_ADDRESS_FILE',
      ...ownNames,
      ...command.options.map(({ envVar }) => envVar),
    ])
    const left = Object.entries(process.env).filter(
      ([name]) => !taken.has(name) && !OTHER_VARIABLE.test(name),
    )
    command.setOptionValue('environment', Object.fromEntries(left))
  })
}

/** Unsets the variables of a command's options that are empty, or that Kubernetes has set. */
export function unsetVoidVariables(command: Command): void {
  for (const { envVar: name = '' } of command.options) {
    const value = process.env[name]
    if (value === undefined) continue
    if (value === '' || isServiceLink(name, value)) delete process.env[name]
  }
}
