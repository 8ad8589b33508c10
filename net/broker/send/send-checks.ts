/**
 * Why a master whose log takes messages does not acknowledge sends. Each check reads the state by
 * which the send path itself decides.
 */
import { failing, type HealthCheck } from '../../protocol/health.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { DEPOSED, type Durability } from '../base/durability.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { isWritablePermission } from '../topics/permission.ts'
import type { SendWaits } from './send-waits.ts'

export interface SendChecksParts {
  readonly config: Pick<BrokerConfig, 'brokerPermission'>
  readonly durability: Durability
  readonly waits: Pick<SendWaits, 'segmentDelay'>
}

const UNACKNOWLEDGED = 'cannot acknowledge messages'

/** Only those that fail. */
export function sendChecks({ config, durability, waits }: SendChecksParts): HealthCheck[] {
  const checks = [permissionCheck(config), durabilityCheck(durability), segmentCheck(waits)]
  return checks.filter((check) => check !== undefined)
}

function permissionCheck({ brokerPermission }: SendChecksParts['config']): HealthCheck | undefined {
  if (isWritablePermission(brokerPermission)) return undefined
  const text = `has no write permission (brokerPermission=${brokerPermission})`
  return failing('permission', 'NO_WRITE_PERMISSION', text)
}

function durabilityCheck(durability: Durability): HealthCheck | undefined {
  const { refusal, shortage, absentIds, overdue } = durability
  if (refusal?.responseCode === DEPOSED.code) {
    return failing('master', 'MASTER_CHANGING', 'rejects messages: another broker takes over')
  }
  const tooFew = (text: string) => failing('replicas', 'REPLICAS_TOO_FEW', text)
  if (refusal !== undefined) return tooFew(`rejects messages: ${refusal.message}`)
  if (shortage !== undefined) return tooFew(`${UNACKNOWLEDGED}: they are ${shortage.remark}`)
  if (absentIds.length > 0) {
    return tooFew(`${UNACKNOWLEDGED}: the in-sync set waits for broker ${absentIds.join(', ')}`)
  }
  if (overdue === undefined) return undefined
  return overdue.code === ResponseCode.FLUSH_DISK_TIMEOUT
    ? failing('flush', 'FLUSH_STALLED', `${UNACKNOWLEDGED}: a flush has timed out, and not ended`)
    : failing('replicas', 'REPLICAS_STALLED', `${UNACKNOWLEDGED}: they are ${overdue.remark}`)
}

function segmentCheck({ segmentDelay }: SendChecksParts['waits']): HealthCheck | undefined {
  if (segmentDelay === undefined) return undefined
  return failing('segment', 'SEGMENT_NOT_READY', `${UNACKNOWLEDGED}: ${segmentDelay}`)
}
