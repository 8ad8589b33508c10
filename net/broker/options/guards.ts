/** The protections of a broker's ports, and the settings that turn them off on purpose. */
import { isLoopback, isMutualTls } from '../../remoting/exposure.ts'
import { ACCESS_SWITCHES } from '../../remoting/security-settings.ts'
import { BrokerOptionError } from './broker-option-error.ts'
import type { BrokerConfig, BrokerOptions } from './broker-options.ts'

interface Guard {
  readonly isOn: (config: BrokerConfig) => boolean
  /** The lines that turn it on, and off. */
  readonly on: string
  readonly off: readonly string[]
}

const ACCESS_OFF = [
  'accessControl=off',
  'accessControl=report',
  ...ACCESS_SWITCHES.map((key) => `${key}=false`),
]

/** By the names under which stores remember them. */
export const GUARDS: Readonly<Record<string, Guard>> = {
  authentication: {
    isOn: ({ accessControl }) => accessControl === 'enforce',
    on: 'accessControl=enforce',
    off: ACCESS_OFF,
  },
  authorization: {
    isOn: (config) => config.accessControl === 'enforce' && config.authorizationEnabled,
    on: 'accessControl=enforce',
    off: ACCESS_OFF,
  },
  'mutual TLS': {
    isOn: ({ tls }) => isMutualTls(tls),
    on: 'tls.server.need.client.auth=require',
    off: [
      'tls.server.need.client.auth=none',
      'tls.server.need.client.auth=optional',
      'tls.server.mode=disabled',
      'accessControl=off',
    ],
  },
}

/** The lines of {@link GUARDS} that turn one off, as far as they are given. */
export function offLinesOf(given: BrokerOptions): string[] {
  const values = {
    accessControl: given.accessControl,
    ...Object.fromEntries(ACCESS_SWITCHES.map((key) => [key, given[key]])),
    'tls.server.need.client.auth': given.tls?.serverClientAuth,
    'tls.server.mode': given.tls?.serverMode,
  }
  return Object.entries(values)
    .map(([key, value]) => `${key}=${value}`)
    .filter((line) => Object.values(GUARDS).some(({ off }) => off.includes(line)))
}

/** Whether a setting says that requests need no user. */
export function isOpenByChoice({ accessControl, origins }: BrokerConfig): boolean {
  if (accessControl !== 'off') return accessControl === 'report'
  return origins.offLines.some((line) => ACCESS_OFF.includes(line))
}

/** Why a broker must not listen with these settings; undefined if it may. */
export function exposureOf(config: BrokerConfig): string | undefined {
  const { accessControl, listenHost, tls } = config
  if (isLoopback(listenHost) || isMutualTls(tls)) return undefined
  if (accessControl === 'enforce' || isOpenByChoice(config)) return undefined
  return (
    `anyone who reaches the broker on ${listenHost} could read and delete all messages: set ` +
    'accessControl=enforce and initAuthenticationUser, require mutual TLS, or set ' +
    'accessControl=off (AGENA_ACCESS_CONTROL=off) to allow that'
  )
}

/** @throws {BrokerOptionError} `BROKER_UNPROTECTED` */
export function assertProtected(config: BrokerConfig): void {
  const exposure = exposureOf(config)
  if (exposure !== undefined) throw new BrokerOptionError('BROKER_UNPROTECTED', exposure)
}
