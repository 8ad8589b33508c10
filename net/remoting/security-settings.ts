import { closestName } from '../../engine/base/closest-name.ts'

/** RocketMQ's settings that turn access control on or off. */
export const ACCESS_SWITCHES = [
  'aclEnable',
  'authenticationEnabled',
  'authorizationEnabled',
] as const

/** Without one of these, a port may be open. */
const GUARD_KEYS: readonly string[] = [
  ...ACCESS_SWITCHES,
  'accessControl',
  'brokerAllowedHosts',
  'haAllowedHosts',
  'tls.ha.enable',
  'tls.server.mode',
  'tls.server.need.client.auth',
]
const OFF_WORD = /^(|false|off|none|disabled)$/i

/** A protection that a setting of RocketMQ turns on, and the values that leave it off. */
interface Demand {
  readonly protection: string
  readonly offValues: readonly string[]
  /** What to do about it. */
  readonly instead: string
}

const OLD_ACCESS_CONTROL: Demand = {
  protection: 'the access control of RocketMQ 4.x',
  instead: 'remove only this setting, and import the accounts with "agena admin importAcl"',
  offValues: ['false', ''],
}
const ACCESS_CONTROL: Demand = {
  protection: "RocketMQ's access control of a name server",
  instead: 'set it for brokers only, and accessControl=enforce here',
  offValues: ['false', ''],
}

/** RocketMQ reads keys with dots from system properties, but people write them into files too. */
export const SECURITY_DEMANDS: ReadonlyMap<string, Demand> = new Map([
  ...ACCESS_SWITCHES.map((key) => [key, ACCESS_CONTROL] as const),
  ['migrateAuthFromV1Enabled', OLD_ACCESS_CONTROL],
])

/**
 * An error message for a setting that turns on a protection which Agena does not have, so that no
 * server runs unprotected by mistake. Undefined for every other setting.
 */
export function unmetSecurity(key: string, value: string): string | undefined {
  const demand = SECURITY_DEMANDS.get(key)
  if (demand === undefined) return undefined
  if (demand.offValues.includes(value.trim().toLowerCase())) return undefined
  const { protection, instead } = demand
  return `${key}=${value} asks for ${protection}, which Agena does not have yet: ${instead}`
}

/**
 * An error message for an unknown name that resembles the key of a protection, and would have
 * turned it on. A warning would leave the server open.
 * @param nameOf the name of a key where `name` comes from
 */
export function misspeltGuard(
  name: string,
  value: string,
  nameOf = (key: string): string => key,
): string | undefined {
  const names = GUARD_KEYS.map(nameOf)
  if (names.includes(name) || OFF_WORD.test(value.trim())) return undefined
  const meant = closestName(name, names)
  return meant && `${name} is no setting, so a protection would stay off: did you mean ${meant}?`
}
