import type { HeaderOf, HeaderTable } from '../../protocol/header-table.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import {
  GetEarliestMsgStoretimeRequestHeader,
  GetEarliestMsgStoretimeResponseHeader,
  GetMaxOffsetRequestHeader,
  GetMinOffsetRequestHeader,
  QueueOffsetResponseHeader,
  SearchOffsetRequestHeader,
} from '../../protocol/queue-offset.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { MessageQueue } from '../message/message-queue.ts'
import { checkedQueue } from './arguments.ts'
import { brokerFor } from './broker-choice.ts'
import type { ClientInstance } from './client-instance.ts'
import { readAnswer } from './remote-failure.ts'
import { requestFields } from './request-content.ts'

/** Asks brokers for offsets and times of their queues. Every method may fail as a request does. */
export class QueueOffsets {
  readonly #instance: ClientInstance

  constructor(instance: ClientInstance) {
    this.#instance = instance
  }

  /** The offset that the next message will get. */
  async max(queue: MessageQueue): Promise<number> {
    const { topic, queueId } = checkedQueue(queue)
    const header = { topic, queueId, committed: true }
    const extFields = requestFields(GetMaxOffsetRequestHeader, header)
    return this.#offset(queue, RequestCode.GET_MAX_OFFSET, extFields)
  }

  /** The offset of the oldest message. */
  async min(queue: MessageQueue): Promise<number> {
    const { topic, queueId } = checkedQueue(queue)
    const extFields = requestFields(GetMinOffsetRequestHeader, { topic, queueId })
    // Brokers respond with -1 for a BatchCQ queue that never had a message.
    return Math.max(0, await this.#offset(queue, RequestCode.GET_MIN_OFFSET, extFields))
  }

  /** The offset of the first message that was stored at `timestampMs` or later. */
  async atTime(queue: MessageQueue, timestampMs: number): Promise<number> {
    const { topic, queueId } = checkedQueue(queue)
    const header = { topic, queueId, timestamp: timestampMs }
    const extFields = requestFields(SearchOffsetRequestHeader, header)
    return this.#offset(queue, RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, extFields)
  }

  /** The store time of the oldest message, in ms since 1970; undefined when the queue is empty. */
  async earliestStoreTime(queue: MessageQueue): Promise<number | undefined> {
    const { topic, queueId } = checkedQueue(queue)
    const header = { topic, queueId }
    const extFields = requestFields(GetEarliestMsgStoretimeRequestHeader, header)
    const request = createRequest(RequestCode.GET_EARLIEST_MSG_STORETIME, { extFields })
    const { timestamp } = await this.#ask(queue, request, GetEarliestMsgStoretimeResponseHeader)
    return timestamp < 0 ? undefined : timestamp
  }

  async #offset(
    queue: MessageQueue,
    code: number,
    extFields: Map<string, string>,
  ): Promise<number> {
    const request = createRequest(code, { extFields })
    const { offset } = await this.#ask(queue, request, QueueOffsetResponseHeader)
    return offset
  }

  async #ask<T extends HeaderTable>(
    queue: MessageQueue,
    request: RemotingCommand,
    answer: T,
  ): Promise<HeaderOf<T>> {
    const { address } = await brokerFor(this.#instance.routes, queue, MASTER_ID)
    const response = await this.#instance.brokers.invokeChecked(address, request)
    return readAnswer(`broker ${address}`, () => decodeHeader(answer, response.extFields))
  }
}
