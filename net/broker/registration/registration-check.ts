import { failing, type HealthCheck, passing } from '../../protocol/health.ts'

const NAME = 'registration'

/**
 * Clients find a broker if one name server knows it.
 * @param failures for each name server, empty for those that know this broker
 */
export function registrationCheck(failures: readonly string[]): HealthCheck {
  if (failures.length === 0) return passing(NAME, 'registers with no name server')
  const knownCount = failures.filter((failure) => failure === '').length
  const failed = failures.find((failure) => failure !== '')
  if (failed === undefined) return passing(NAME, `is registered with ${countOf(knownCount)}`)
  const text = `is registered with ${knownCount} of ${countOf(failures.length)}: ${failed}`
  return failing(NAME, knownCount === 0 ? 'NOT_REGISTERED' : 'REGISTRATION_INCOMPLETE', text)
}

function countOf(count: number): string {
  return count === 1 ? '1 name server' : `${count} name servers`
}
