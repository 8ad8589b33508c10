/**
 * Chooses the built checkouts that the servers run from.
 *
 *     AGENA_SERVERS=DIR               all servers
 *     AGENA_SERVERS=a=DIR,namesrv=DIR these servers, of `a`, `b`, `c` and `namesrv`
 *     AGENA_UPGRADE=1                 only for their first start: a rolling upgrade
 */
import { join, resolve } from 'node:path'
import { COMMAND_LINE } from '../../../helpers/agena-process.ts'

export const MEMBER_NAMES = ['a', 'b', 'c'] as const
const SERVER_NAMES: readonly string[] = [...MEMBER_NAMES, 'namesrv']

const commands = parseServers(process.env['AGENA_SERVERS'] ?? '')

export const isUpgrade = process.env['AGENA_UPGRADE'] === '1'

/** The `agena` command of a server. */
export function commandOf(server: string, isFirstStart: boolean): string {
  return isUpgrade && !isFirstStart ? COMMAND_LINE : (commands.get(server) ?? COMMAND_LINE)
}

function parseServers(text: string): ReadonlyMap<string, string> {
  const parsed = new Map<string, string>()
  for (const entry of text.split(',').filter((one) => one !== '')) {
    const [, name, folder = ''] = /^(?:(\w+)=)?(.*)$/.exec(entry) ?? []
    if (name !== undefined && !SERVER_NAMES.includes(name)) {
      throw new Error(`AGENA_SERVERS: ${name} is not one of ${SERVER_NAMES.join(', ')}`)
    }
    const command = join(resolve(folder), 'dist/net/cli/main.js')
    for (const server of name === undefined ? SERVER_NAMES : [name]) parsed.set(server, command)
  }
  return parsed
}
