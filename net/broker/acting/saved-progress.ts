/**
 * A slave's responses about deliveries: GET_ALL_DELAY_OFFSET (45) and
 * GET_TIMER_CHECK_POINT (60). A master that returns asks for both.
 */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { encodeTimerCheck } from '../../../engine/format/timer-format.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import type { Route } from '../base/routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { DelayTables } from '../schedule/delay-tables.ts'
import type { DeliveredElsewhere } from '../timer/delivered-elsewhere.ts'
import { timerSyncRoutes } from '../timer/timer-sync.ts'

export interface SavedProgressParts {
  readonly config: Pick<BrokerConfig, 'timerWheelEnable'>
  readonly delays: Pick<DelayTables, 'offsets'>
  /** How far this slave has delivered timed messages. @default not at all */
  readonly timedProgress?: (() => DeliveredElsewhere) | undefined
}

const NOTHING: DeliveredElsewhere = { fromMs: 0, untilMs: 0, queueOffset: 0 }

export function savedProgressRoutes(parts: SavedProgressParts): readonly Route[] {
  const { config, delays, timedProgress = () => NOTHING } = parts
  return [
    [
      RequestCode.GET_ALL_DELAY_OFFSET,
      async (request) => {
        // RocketMQ's master takes over only a newer version, which a save makes.
        await delays.offsets.save()
        return createResponse(request, ResponseCode.SUCCESS, { body: delays.offsets.snapshot() })
      },
    ],
    ...timerSyncRoutes({
      config,
      timer: {
        get savedCheck() {
          return timerCheckOf(timedProgress())
        },
        metrics: () => ({ dataVersion: undefined, timingCount: new Map() }),
      },
    }),
  ]
}

/**
 * RocketMQ's master takes over what has a newer version than its own. A slave that has delivered
 * nothing therefore gives the oldest possible one.
 */
function timerCheckOf({ fromMs, untilMs, queueOffset }: DeliveredElsewhere): Buffer {
  const versionMs = untilMs > fromMs ? systemClock() : 0
  const check = {
    nextSlotMs: untilMs > fromMs ? untilMs : 0,
    logPosition: 0,
    queueOffset,
    counter: versionMs,
    commitLogOffset: undefined,
    movedOffset: 0,
  }
  return encodeTimerCheck(check, versionMs)
}
