import type { HealthCheck } from '../../protocol/health.ts'

/**
 * Clients find a broker if one name server knows it.
 * @param failures for each name server, empty for those that know this broker
 */
export function registrationCheck(failures: readonly string[]): HealthCheck {
  const check = { name: 'registration', needsRestart: false }
  if (failures.length === 0) {
    return { ...check, isHealthy: true, text: 'registers with no name server' }
  }
  const knownCount = failures.filter((failure) => failure === '').length
  const failed = failures.find((failure) => failure !== '')
  if (failed === undefined) {
    return { ...check, isHealthy: true, text: `is registered with ${countOf(knownCount)}` }
  }
  const text = `is registered with ${knownCount} of ${countOf(failures.length)}: ${failed}`
  return { ...check, isHealthy: false, text }
}

function countOf(count: number): string {
  return count === 1 ? '1 name server' : `${count} name servers`
}
