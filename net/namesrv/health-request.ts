import { describeError } from '../../engine/base/errors.ts'
import { Health, type HealthCheck } from '../protocol/health.ts'
import { encodeBody } from '../protocol/json-shape.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { createResponse } from '../remoting/remoting-command.ts'
import type { NameServerHandler } from './name-server-context.ts'

/** GET_HEALTH. */
export const getHealth: NameServerHandler = async ({ isReady, checkEtcd }, request) => {
  const isHealthy = isReady()
  const text = isHealthy
    ? 'serves routes'
    : 'waits for brokers before it serves routes (waitSecondsForService)'
  const checks = [{ name: 'routes', isHealthy, needsRestart: false, text }]
  if (checkEtcd !== undefined) checks.push(await controllerHealth(checkEtcd))
  const body = encodeBody(Health, { brokerName: '', checks })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

async function controllerHealth(checkEtcd: () => Promise<void>): Promise<HealthCheck> {
  const check = { name: 'controller', needsRestart: false }
  try {
    await checkEtcd()
    return { ...check, isHealthy: true, text: 'elects masters' }
  } catch (error) {
    return { ...check, isHealthy: false, text: `cannot elect masters: ${describeError(error)}` }
  }
}
