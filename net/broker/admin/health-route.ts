/** GET_HEALTH: whether the broker does its work, and why not. */
import { describeError } from '../../../engine/base/errors.ts'
import type { ThreadedStore } from '../../../workers/threaded-store.ts'
import { Health, type HealthCheck } from '../../protocol/health.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import { byteCountText } from '../base/java-text.ts'
import type { Route } from '../base/routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { diskUsage } from './disk-usage.ts'

export interface HealthParts {
  readonly config: Pick<BrokerConfig, 'brokerName'>
  readonly store: ThreadedStore
  /** The checks of registration and capabilities. */
  readonly otherChecks: () => readonly HealthCheck[]
}

const PERCENTS = 100

export function healthRoute({ config, store, otherChecks }: HealthParts): Route {
  return [
    RequestCode.GET_HEALTH,
    async (request) => {
      const { brokerName } = config
      const checks = [storeCheck(store), await diskCheck(store), ...otherChecks()]
      const body = encodeBody(Health, { brokerName, checks })
      return createResponse(request, ResponseCode.SUCCESS, { body })
    },
  ]
}

function storeCheck({ isBuilding, isFlushing, log }: ThreadedStore): HealthCheck {
  const { obstacle, refusal } = log
  const name = 'store'
  const ailing = { name, isHealthy: false, needsRestart: true }
  if (!isFlushing) return { ...ailing, text: 'has stopped flushing: see its log' }
  if (!isBuilding) return { ...ailing, text: 'has stopped building consume queues: see its log' }
  if (obstacle === undefined) {
    return { name, isHealthy: true, needsRestart: false, text: 'accepts messages' }
  }
  const text = `rejects messages: ${describeError(obstacle)}`
  return { ...ailing, needsRestart: refusal !== undefined, text }
}

/** The fullest disk. How full is too full, the store decides. */
async function diskCheck({ layout }: ThreadedStore): Promise<HealthCheck> {
  const folders = [layout.root, ...layout.newLogFolders]
  const disks = (await Promise.all(folders.map(diskUsage))).filter((disk) => disk !== undefined)
  const [fullest] = disks.sort((left, right) => right.usedRatio - left.usedRatio)
  const percent = Math.round((fullest?.usedRatio ?? 0) * PERCENTS)
  const free = byteCountText(fullest?.availableBytes ?? 0)
  const text = `has ${free} of free disk space (${percent}% in use)`
  return { name: 'disk', isHealthy: true, needsRestart: false, text }
}
