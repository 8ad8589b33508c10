import { readFileSync } from 'node:fs'
import process from 'node:process'
import { describeError } from '../../engine/base/errors.ts'
import { type ClientTls, NO_TLS } from '../client/instance/client-tls.ts'
import { RemotingError } from '../remoting/errors.ts'

/** The environment variables with PEM files, by their options. */
const FILE_VARIABLES = { ca: 'AGENA_TLS_CA', cert: 'AGENA_TLS_CERT', key: 'AGENA_TLS_KEY' }
const SERVER_NAME_VARIABLE = 'AGENA_TLS_SERVER_NAME'
const PASSWORD_VARIABLE = 'AGENA_TLS_KEY_PASSWORD'
const SWITCH_VARIABLE = 'AGENA_TLS'
const ON: ReadonlySet<string> = new Set(['true', '1', 'on', 'yes'])

/**
 * The options for TLS in the environment. Each of the variables turns it on.
 * @throws {RemotingError} `REMOTING_TLS_INVALID` for a file that cannot be read
 */
export function givenTls(): ClientTls {
  const { [SWITCH_VARIABLE]: given = '', [SERVER_NAME_VARIABLE]: servername } = process.env
  const files = Object.entries(FILE_VARIABLES).flatMap(([option, variable]) => {
    const path = process.env[variable]
    return path === undefined ? [] : [[option, contentOf(path, variable)] as const]
  })
  const isOn = ON.has(given.toLowerCase()) || servername !== undefined || files.length > 0
  if (!isOn) return NO_TLS
  const passphrase = process.env[PASSWORD_VARIABLE]
  return {
    ...Object.fromEntries(files),
    ...(servername === undefined ? {} : { servername }),
    ...(passphrase === undefined ? {} : { passphrase }),
  }
}

function contentOf(path: string, variable: string): Buffer {
  try {
    return readFileSync(path)
  } catch (cause) {
    const message = `${variable}: ${describeError(cause)}`
    throw new RemotingError('REMOTING_TLS_INVALID', message, { cause })
  }
}
