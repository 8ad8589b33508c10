/** The guards of a console that other machines can reach, alone or beside a broker. */
import type { Logger } from '../../engine/base/logger.ts'
import { exposureWarnings, isLoopback } from '../remoting/exposure.ts'
import { ConsoleError } from './errors.ts'
import type { Sessions } from './sessions.ts'
import type { ClusterOptions } from './workspace.ts'

interface Exposure extends Pick<ClusterOptions, 'credentials'> {
  readonly host: string
  readonly isReadOnly?: boolean | undefined
  readonly isOpenByChoice?: boolean | undefined
}

const PLAIN_HTTP = {
  name: 'the console',
  risk: 'sign in over plain HTTP, and read messages if it asks for no user',
  remedy: 'put it behind a reverse proxy with TLS',
}

export const CERTIFICATE_LENT =
  'the servers require client certificates, but this console would let in visitors without one: ' +
  'set accessControl=enforce, or give it a certificate to use for all its visitors, in ' +
  'AGENA_TLS_CA, AGENA_TLS_CERT and AGENA_TLS_KEY'

/**
 * Whoever reaches a console may act, unless the brokers ask for a user.
 * @throws {ConsoleError} `CONSOLE_EXPOSED`
 */
export async function checkExposed(
  { credentials, host, isOpenByChoice, isReadOnly }: Exposure,
  sessions: Sessions,
  flags = { readOnly: '--read-only', open: '--access-control off' },
): Promise<void> {
  if (isLoopback(host) || (isReadOnly === true && isOpenByChoice === true)) return
  if (credentials === undefined && (await sessions.needsUser())) return
  const who = credentials === undefined ? 'without a password' : `as ${credentials.accessKey}`
  const [risk, choice] =
    isReadOnly === true
      ? ['read all messages', flags.open]
      : ['change the cluster', flags.readOnly + (isOpenByChoice ? '' : ` and ${flags.open}`)]
  const message =
    `anyone who can reach ${host} could ${risk} ${who}: use ${choice}, ` +
    'or enable access control and let each user sign in'
  throw new ConsoleError('CONSOLE_EXPOSED', message)
}

export function warnOfPlainHttp(host: string, port: number, logger: Logger): void {
  for (const warning of exposureWarnings([{ ...PLAIN_HTTP, host, port }])) logger.warn(warning)
}
