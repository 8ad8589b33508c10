/** Lets the oldest messages of a topic expire. */
import { RequestCode } from '../../net/protocol/request-code.ts'
import { type RunningStandalone, sendFields } from './running-standalone.ts'
import { until, whenBuilt } from './until.ts'

/** Broker options with which every full segment is expired. */
export const EXPIRING = {
  store: { fileReservedMs: 0, deleteSegmentIntervalMs: 10, cleanResourceIntervalMs: 100 },
}

/** Ten of these messages fill a segment of one MiB. */
const BODY = Buffer.alloc(100_000)
const PER_SEGMENT = 10
const REMAINING = 3

/** Fills queue 0 of a topic, and deletes the first segment. @returns the messages that remain */
export async function expireFirstSegment(
  running: RunningStandalone,
  topic: string,
): Promise<number> {
  const { store } = running.server.broker
  for (let count = 0; count < PER_SEGMENT + REMAINING; count += 1) {
    await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), BODY)
  }
  await whenBuilt(store)
  await running.ask(RequestCode.DELETE_EXPIRED_COMMITLOG, {})
  await until(() => store.minQueueOffset(topic, 0) === PER_SEGMENT)
  return REMAINING
}
