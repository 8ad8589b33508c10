/**
 * Settings in environment variables. Their names follow from the keys:
 *
 *     flushDiskType          AGENA_FLUSH_DISK_TYPE
 *     tls.server.certPath    AGENA_TLS_SERVER_CERT_PATH
 *     any key                the same with _FILE: the path of a file that has the value
 *
 * Underscores after the prefix make no difference, since words such as IP1 have no obvious ends.
 */
import { readFileSync } from 'node:fs'
import { didYouMean, foldedName } from '../../engine/base/closest-name.ts'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { shownValue } from '../protocol/secrets.ts'
import { decodeText } from '../protocol/text-encoding.ts'
import { misspeltGuard } from '../remoting/security-settings.ts'

export type Environment = Readonly<Record<string, string | undefined>>

/** A setting from the environment. */
export interface Variable {
  readonly name: string
  readonly key: string
  readonly value: string
}

export interface ReadVariables {
  readonly variables: readonly Variable[]
  /** A sentence for each variable with the prefix that names no key. */
  readonly warnings: readonly string[]
}

const PREFIX = 'AGENA_'
const FILE_SUFFIX = '_FILE'
const LINK_NAME = /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$/
const LINK_VALUE = /^(tcp|udp|sctp):\/\//

/** The name of a setting's variable. */
export function variableOf(key: string): string {
  return PREFIX + key.replace(/\.|(?<=[a-z\d])(?=[A-Z])/g, '_').toUpperCase()
}

/**
 * Whether Kubernetes has set this variable for a Service whose name begins with `agena`, as it sets
 * `AGENA_NAMESRV_PORT=tcp://10.0.0.1:9876` for `agena-namesrv`.
 */
export function isServiceLink(name: string, value: string): boolean {
  if (!name.startsWith(PREFIX)) return false
  return LINK_NAME.test(name) || (name.endsWith('_PORT') && LINK_VALUE.test(value))
}

/**
 * The settings in an environment. An empty variable counts as unset. No message shows a value: a
 * misspelt variable may hold a password.
 * @param keys all that the server knows, also those without effect
 * @param invalid makes the error for a file that cannot be read, a key with two variables, or a
 *   misspelt protection
 */
export function readVariables(
  environment: Environment,
  keys: readonly string[],
  invalid: (message: string) => Error,
): ReadVariables {
  const byKey = new Map<string, Variable>()
  const warnings: string[] = []
  for (const [name, text = ''] of Object.entries(environment)) {
    if (!name.startsWith(PREFIX) || text === '' || isServiceLink(name, text)) continue
    const ownKey = keyOf(name, keys)
    const plainName = name.endsWith(FILE_SUFFIX) ? name.slice(0, -FILE_SUFFIX.length) : name
    const key = ownKey ?? keyOf(plainName, keys)
    if (key === undefined) {
      // The prefix would make short names resemble each other.
      const bare = (one: string): string => variableOf(one).slice(PREFIX.length)
      const misspelt = misspeltGuard(plainName.slice(PREFIX.length), text, bare)
      if (misspelt !== undefined) throw invalid(`${name}: ${misspelt}`)
      warnings.push(`${name} has no effect: there is no such setting${hintFor(name, keys)}`)
      continue
    }
    const other = byKey.get(key)
    if (other !== undefined) throw invalid(`${other.name} and ${name} both set ${key}: unset one`)
    const value = ownKey === undefined ? contentOf({ name, key, value: text }, invalid) : text
    byKey.set(key, { name, key, value })
  }
  return { variables: [...byKey.values()], warnings }
}

function keyOf(name: string, keys: readonly string[]): string | undefined {
  const folded = foldedName(name.slice(PREFIX.length))
  return keys.find((key) => foldedName(key.replaceAll('.', '')) === folded)
}

function hintFor(name: string, keys: readonly string[]): string {
  const suffix = name.endsWith(FILE_SUFFIX) ? FILE_SUFFIX : ''
  const names = keys.map((key) => variableOf(key) + suffix)
  return didYouMean(name, names)
}

function contentOf({ name, key, value }: Variable, invalid: (message: string) => Error): string {
  try {
    return decodeText(readFileSync(value))
  } catch (error) {
    // Without the cause, which quotes the path: that may be the secret itself, by mistake.
    throw invalid(`${name}: cannot read ${shownValue(key, value)}: ${systemErrorCode(error)}`)
  }
}
