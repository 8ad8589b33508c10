import process from 'node:process'
import { describeError, systemErrorCode } from '../../engine/base/errors.ts'
import { isError } from '../../engine/base/realms.ts'
import { type ClientTls, NO_TLS } from '../client/instance/client-tls.ts'
import { RemotingError } from '../remoting/errors.ts'
import { readPemFile } from '../remoting/tls/key-material.ts'

/** The environment variables with PEM files, by their options. */
const FILE_VARIABLES = { ca: 'AGENA_TLS_CA', cert: 'AGENA_TLS_CERT', key: 'AGENA_TLS_KEY' }
const SERVER_NAME_VARIABLE = 'AGENA_TLS_SERVER_NAME'
const PASSWORD_VARIABLE = 'AGENA_TLS_KEY_PASSWORD'
const SWITCH_VARIABLE = 'AGENA_TLS'
const ON: ReadonlySet<string> = new Set(['true', '1', 'on', 'yes'])
/** Advice for a client that uses TLS, by the codes of its error. The first match applies. */
const ADVICE: readonly (readonly [codes: RegExp, advice: string])[] = [
  [/ERR_TLS_CERT_ALTNAME_INVALID/, `set ${SERVER_NAME_VARIABLE} to a name in its certificate`],
  [/SELF_SIGNED_CERT|UNABLE_TO_(VERIFY|GET_ISSUER)/, `set ${FILE_VARIABLES.ca} to its CA's file`],
  [
    /REMOTING_CONNECT_FAILED (ECONNRESET|ERR_SSL_WRONG_VERSION_NUMBER)/,
    `if it does not use TLS, unset the variables ${SWITCH_VARIABLE}*`,
  ],
  [
    /REMOTING_CONNECTION_CLOSED|ALERT/,
    `if it requires mutual TLS, set ${FILE_VARIABLES.cert} and ${FILE_VARIABLES.key}`,
  ],
]

/**
 * The options for TLS in the environment. Each of the variables turns it on.
 * @throws {RemotingError} `REMOTING_TLS_INVALID` for a file that cannot be used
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

/** What to do when the first request to a server fails; undefined if TLS cannot be the reason. */
export function tlsAdvice(error: unknown): string | undefined {
  const codes = codesOf(error).join(' ')
  if (givenTls() !== NO_TLS) return ADVICE.find(([pattern]) => pattern.test(codes))?.[1]
  if (!codes.includes('REMOTING_CONNECTION_CLOSED')) return undefined
  return `if it requires TLS, set ${FILE_VARIABLES.ca} to its CA's file, or ${SWITCH_VARIABLE}=true`
}

/** The codes of an error and of its causes. */
function codesOf(error: unknown): string[] {
  return isError(error) ? [systemErrorCode(error) ?? '', ...codesOf(error.cause)] : []
}

function contentOf(path: string, variable: string): string {
  // As an unset variable, it could turn TLS off.
  if (path === '') throw invalid(`${variable} is empty: set it to a PEM file, or unset it`)
  if (path.includes('-----BEGIN')) throw invalid(`${variable} needs a file's path, not its content`)
  try {
    return readPemFile(path, variable === FILE_VARIABLES.key ? 'key' : 'certificate')
  } catch (cause) {
    throw invalid(`${variable}: ${describeError(cause)}`, { cause })
  }
}

function invalid(message: string, options?: ErrorOptions): RemotingError {
  return new RemotingError('REMOTING_TLS_INVALID', message, options)
}
