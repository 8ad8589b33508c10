/** The settings that protect a name server. */
import { isLoopback, isMutualTls } from '../remoting/exposure.ts'
import { NameServerError } from './errors.ts'
import type { NameServerConfig } from './name-server-options.ts'

export type AccessRules = Pick<NameServerConfig, 'accessControl' | 'brokerAllowedHosts'>

export function isEnforced({ accessControl, brokerAllowedHosts }: AccessRules): boolean {
  if (accessControl === 'report') return false
  return accessControl === 'enforce' || brokerAllowedHosts.length > 0
}

/**
 * @param before the settings of a server that runs
 * @throws {NameServerError} `NAMESRV_UNPROTECTED` if it would be open without having been told to;
 *   `NAMESRV_OPTION_INVALID` if no broker could register
 */
export function checkProtection(config: NameServerConfig, before?: NameServerConfig): void {
  const { accessControl, brokerAllowedHosts, host, innerClientCredentials, tls } = config
  if (brokerAllowedHosts.length > 0) return
  if (accessControl === 'enforce' && innerClientCredentials.secretKey === '') {
    throw new NameServerError(
      'NAMESRV_OPTION_INVALID',
      'with accessControl=enforce, no broker could register: set the ' +
        'innerClientAuthenticationCredentials of the brokers, or list them in brokerAllowedHosts',
    )
  }
  if (accessControl !== undefined || isMutualTls(tls)) return
  if (isLoopback(host) && !(before !== undefined && isEnforced(before))) return
  throw new NameServerError(
    'NAMESRV_UNPROTECTED',
    `anyone who reaches the name server on ${host} could register a broker, and change routes: ` +
      'set accessControl=enforce and innerClientAuthenticationCredentials, list the brokers in ' +
      'brokerAllowedHosts, require mutual TLS, or set accessControl=off to allow that',
  )
}
