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
  protection: 'access control of a name server',
  instead: 'set it for brokers only; a name server is open to everyone who reaches its port',
  offValues: ['false', ''],
}

/** RocketMQ reads keys with dots from system properties, but people write them into files too. */
export const SECURITY_DEMANDS: ReadonlyMap<string, Demand> = new Map([
  ['aclEnable', ACCESS_CONTROL],
  ['migrateAuthFromV1Enabled', OLD_ACCESS_CONTROL],
  ['authenticationEnabled', ACCESS_CONTROL],
  ['authorizationEnabled', ACCESS_CONTROL],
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
