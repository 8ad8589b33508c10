/**
 * GET_TIMER_CHECK_POINT (60) and GET_TIMER_METRICS (61): how far the timer has come, and what waits
 * there. Slaves ask for both.
 */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import { encodeTimerCheck, timerCheckForSlave } from '../../../engine/format/timer-format.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { TimerMetricsTable } from '../../protocol/timer-metrics.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { GuardedCode } from '../base/permissions.ts'
import type { Route } from '../base/routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { TimerService } from './timer-service.ts'

export interface TimerSyncParts {
  readonly config: Pick<BrokerConfig, 'timerWheelEnable'>
  readonly timer: Pick<TimerService, 'savedCheck' | 'metrics'>
}

export function timerSyncRoutes({ config, timer }: TimerSyncParts): readonly Route[] {
  const route = (code: GuardedCode, missing: string, bodyOf: () => Buffer): Route => [
    code,
    (request) => {
      if (config.timerWheelEnable) {
        return createResponse(request, ResponseCode.SUCCESS, { body: bodyOf() })
      }
      throw new BrokerError(ResponseCode.SYSTEM_ERROR, `The ${missing} is null`)
    },
  ]
  return [
    route(RequestCode.GET_TIMER_CHECK_POINT, 'checkpoint', () => {
      return timerCheckForSlave(timer.savedCheck ?? checkWithoutMessages(systemClock()))
    }),
    route(RequestCode.GET_TIMER_METRICS, 'timer message store', () =>
      encodeBody(TimerMetricsTable, timer.metrics()),
    ),
  ]
}

/** As RocketMQ saves it while no message has come. */
function checkWithoutMessages(nowMs: number): Buffer {
  const check = {
    nextSlotMs: Math.floor(nowMs / SECOND_MS) * SECOND_MS,
    logPosition: 0,
    queueOffset: 0,
    counter: 0,
    commitLogOffset: undefined,
    movedOffset: 0,
  }
  return encodeTimerCheck(check, nowMs)
}
