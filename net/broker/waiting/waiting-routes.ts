/** LIST_WAITING_MESSAGES and CANCEL_WAITING_MESSAGE, which RocketMQ does not have. */
import { sleep } from '../../../engine/base/real-timers.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { TIMER_TOPIC } from '../../protocol/system-topics.ts'
import {
  CancelledMessages,
  CancelWaitingMessageRequestHeader,
  ListWaitingMessagesRequestHeader,
  WaitingMessages,
} from '../../protocol/waiting-message.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { connectionState } from '../base/connection-state.ts'
import { assertDurable, type Durability } from '../base/durability.ts'
import type { MessageWriter } from '../base/message-writer.ts'
import { whenCaughtUp } from '../base/reput-wait.ts'
import type { Route } from '../base/routes.ts'
import { cancelWaiting } from './cancel-waiting.ts'
import { StoredWaiting, type StoredWaitingParts } from './stored-waiting.ts'
import { listCancelled, listWaiting } from './waiting-list.ts'

const COUNT_MAX = 1000
/** A list waits this often, and this long, for the latest messages to get into the wheel. */
const ENTRY_WAITS_MAX = 100
const ENTRY_WAIT_MS = 5

export interface WaitingRouteParts extends StoredWaitingParts {
  readonly durability: Pick<Durability, 'whenDecided'>
  readonly guard: Pick<AccessGuard, 'readableTopics'>
  readonly writer: MessageWriter
}

export function waitingRoutes(given: WaitingRouteParts): readonly Route[] {
  const parts = { ...given, stored: new StoredWaiting(given) }
  const { guard, store } = given
  return [
    [
      RequestCode.LIST_WAITING_MESSAGES,
      async (request, connection) => {
        const header = decodeHeader(ListWaitingMessagesRequestHeader, request.extFields)
        const maxNum = Math.min(Math.max(1, header.maxNum), COUNT_MAX)
        await whenEntered(given)
        const query = { ...header, maxNum, mayRead: guard.readableTopics(request, connection) }
        const page = await listWaiting(parts, query)
        const cancelled = header.withCancelled ? await listCancelled(parts, query) : undefined
        const isFiltered = !query.mayRead(header.topic ?? '*')
        const body = encodeBody(WaitingMessages, { ...page, cancelled, isFiltered })
        return createResponse(request, ResponseCode.SUCCESS, { body })
      },
    ],
    [
      RequestCode.CANCEL_WAITING_MESSAGE,
      async (request, connection) => {
        const header = decodeHeader(CancelWaitingMessageRequestHeader, request.extFields)
        await whenCaughtUp(store)
        const asked = { ...header, mayRead: guard.readableTopics(request, connection) }
        const cancelled = await cancelWaiting(parts, asked, connectionState(connection).bornHost)
        assertDurable(await given.durability.whenDecided())
        const body = encodeBody(CancelledMessages, cancelled)
        return createResponse(request, ResponseCode.SUCCESS, { body })
      },
    ],
  ]
}

/** Lets a list include a message that was acknowledged just before. */
async function whenEntered({ store, timer }: WaitingRouteParts): Promise<void> {
  await whenCaughtUp(store)
  const end = store.maxQueueOffset(TIMER_TOPIC, 0)
  for (let count = 0; count < ENTRY_WAITS_MAX && timer.enteredOffset < end; count += 1) {
    await sleep(ENTRY_WAIT_MS)
  }
}
