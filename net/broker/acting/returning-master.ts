/**
 * A master that returns takes over what its slaves did meanwhile (BrokerPreOnlineService): the
 * offsets that consumers committed there, and how far delayed delivery has come. It does so before
 * it listens, since its slaves copy its tables as soon as it answers.
 */
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { readWholeFile } from '../../../engine/file/file-system.ts'
import type { StoreLayout } from '../../../engine/file/store-layout.ts'
import { storeDisk } from '../../../engine/file/store-writes.ts'
import { readTimerCheck } from '../../../engine/format/timer-format.ts'
import type { Store } from '../../../workers/store/store.ts'
import { ConsumerOffsetTable } from '../../protocol/consumer-offset.ts'
import { DelayOffsetTable } from '../../protocol/delay-offset.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ServerList } from '../../remoting/server-list.ts'
import { ConsumerOffsets } from '../offsets/consumer-offsets.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { DelayOffsets } from '../schedule/delay-offsets.ts'
import { readDeliveredElsewhere, saveDeliveredElsewhere } from '../timer/delivered-elsewhere.ts'
import { groupMembers } from './group-members.ts'

const TIMEOUT_MS = 3_000

export interface ReturningMasterParts {
  readonly config: BrokerConfig
  readonly client: RemotingClient
  readonly nameServers: ServerList
  readonly store: Store
  readonly logger: Logger
}

/** Brings the tables on the disk up to date, before the capabilities read them. */
export async function takeOverFromSlaves(parts: ReturningMasterParts): Promise<void> {
  const { config, logger } = parts
  // With a controller, another master has taken over for good.
  if (!config.enableSlaveActingMaster || config.enableControllerMode) return
  if (config.namesrvAddresses.length === 0) return
  const members = await groupMembers(parts)
  if (members === undefined) {
    logger.warn('no name server responds: the offsets of slaves are not taken over')
  }
  for (const [brokerId, address] of members ?? []) {
    // The name servers may still know this broker from before.
    if (brokerId === config.brokerId) continue
    try {
      await takeOverFrom(address, parts)
      logger.info(`took over the offsets of the slave at ${address}`)
    } catch (error) {
      logger.warn(
        `cannot take over the offsets of the slave at ${address}: ${describeError(error)}`,
      )
    }
  }
}

async function takeOverFrom(
  address: string,
  { client, store, logger }: ReturningMasterParts,
): Promise<void> {
  const ask = async (requestCode: number): Promise<Buffer> => {
    const answer = await client.invoke(address, createRequest(requestCode), TIMEOUT_MS)
    const { code, remark, body } = answer
    if (code !== ResponseCode.SUCCESS) throw new Error(remark ?? `code ${code}`)
    return body
  }
  // This question ends the slave's deliveries, so what it answers afterwards is final.
  const delivered = decodeBody(DelayOffsetTable, await ask(RequestCode.GET_ALL_DELAY_OFFSET))
  const delays = new DelayOffsets(store.layout.config, logger, async () => true)
  for (const [level, offset] of delivered.offsetTable) {
    if (offset > delays.get(level)) delays.set(level, offset)
  }
  await delays.save()

  await takeOverTimer(await ask(RequestCode.GET_TIMER_CHECK_POINT), store.layout)

  const committed = decodeBody(ConsumerOffsetTable, await ask(RequestCode.GET_ALL_CONSUMER_OFFSET))
  const offsets = new ConsumerOffsets(store.layout.config, logger, store.layout.work)
  offsets.advance(committed)
  await offsets.save()
}

/** Notes which messages with a delivery time the slave has delivered since this broker ended. */
async function takeOverTimer(answer: Buffer, layout: StoreLayout): Promise<void> {
  const delivered = readTimerCheck(answer)
  if (delivered === undefined) return
  const own = readWholeFile(storeDisk(layout.work), join(layout.config, 'timercheck'))
  const fromMs = (own && readTimerCheck(own)?.nextSlotMs) ?? 0
  const { nextSlotMs: untilMs, queueOffset } = delivered
  // Of several slaves, the one that came furthest counts.
  const knownMs = readDeliveredElsewhere(layout.work)?.untilMs ?? 0
  if (untilMs <= Math.max(fromMs, knownMs)) return
  await saveDeliveredElsewhere(layout.work, { fromMs, untilMs, queueOffset })
}
