import { setImmediate } from '../../../engine/base/real-timers.ts'
import { toError } from '../../../engine/base/realms.ts'
import { decodeHeader, encodeHeaderFields, type HeaderInput } from '../../protocol/header-table.ts'
import { encodeBody } from '../../protocol/json-shape.ts'
import { type BatchAck, BatchAckRequestBody, encodeAckBits } from '../../protocol/pop/batch-ack.ts'
import { type ExtraInfo, encodeExtraInfo } from '../../protocol/pop/extra-info.ts'
import {
  AckMessageRequestHeader,
  ChangeInvisibleTimeRequestHeader,
  ChangeInvisibleTimeResponseHeader,
} from '../../protocol/pop/pop-headers.ts'
import { storedTopicOf } from '../../protocol/pop/retry-topics.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { retryWhileAway } from '../instance/retry-while-away.ts'
import { ClientError } from '../message/client-error.ts'
import { askMaster, type BrokerTopic } from './master-calls.ts'
import type { InvisibleChange, PopHandle, ReceiptRequests } from './receipt.ts'

/** Options of an {@link Acknowledger}. */
export interface AcknowledgerOptions {
  readonly group: string
  /** Time for which a request is repeated while its broker is away, in milliseconds. */
  readonly retryMs: number
}

/** Acknowledgements that leave in one request. */
interface AckBatch extends BrokerTopic {
  readonly infos: ExtraInfo[]
  readonly done: PromiseWithResolvers<void>
}

/** Largest number of acknowledgements in one request. */
const BATCH_COUNT_MAX = 1_024
/** A batch has one bit for each offset from the start of a pop. Others are acknowledged singly. */
const BATCH_SPAN_MAX = 65_536

/**
 * Acknowledges popped messages, and changes their invisible time. The acknowledgements of one tick
 * of the event loop leave in one request per topic and broker.
 */
export class Acknowledger implements ReceiptRequests {
  readonly #instance: ClientInstance
  readonly #options: AcknowledgerOptions
  readonly #batches = new Map<string, AckBatch>()
  /** Names of the brokers that do not support batches. */
  readonly #withoutBatches = new Set<string>()

  constructor(instance: ClientInstance, options: AcknowledgerOptions) {
    this.#instance = instance
    this.#options = options
  }

  /** @throws {ClientError} as any request */
  ack(topic: string, info: PopHandle): Promise<void> {
    const { brokerName, queueOffset, startOffset } = info
    const fits = queueOffset >= startOffset && queueOffset < startOffset + BATCH_SPAN_MAX
    const isSingle = info.liteTopic !== undefined || this.#withoutBatches.has(brokerName)
    if (!fits || isSingle) return this.#ackOne(topic, info)
    const key = `${topic}/${brokerName}`
    const batch = this.#batches.get(key) ?? this.#openBatch(key, { topic, brokerName })
    if (batch.infos.push(info) === BATCH_COUNT_MAX) this.#batches.delete(key)
    return batch.done.promise
  }

  /** @throws {ClientError} as any request */
  async change(topic: string, info: PopHandle, change: InvisibleChange): Promise<PopHandle> {
    const { brokerName, queueOffset } = info
    const fields = {
      ...this.#fieldsOf(topic, info),
      invisibleTime: change.invisibleMs,
      suspend: change.isUndelivered ?? false,
    }
    const response = await this.#ask({ topic, brokerName }, () => {
      const extFields = encodeHeaderFields(ChangeInvisibleTimeRequestHeader, fields)
      return createRequest(RequestCode.CHANGE_MESSAGE_INVISIBLETIME, { extFields })
    })
    // RocketMQ sends no fields for an orderly message that is acknowledged already.
    if (!response.extFields.has('popTime')) return info
    const { invisibleTime, popTime, reviveQid } = readAnswer(`broker ${brokerName}`, () =>
      decodeHeader(ChangeInvisibleTimeResponseHeader, response.extFields),
    )
    const times = { popTimeMs: popTime, invisibleMs: invisibleTime }
    return { ...info, ...times, startOffset: queueOffset, reviveQueueId: reviveQid }
  }

  #openBatch(key: string, place: BrokerTopic): AckBatch {
    const batch: AckBatch = { ...place, infos: [], done: Promise.withResolvers() }
    this.#batches.set(key, batch)
    setImmediate(() => {
      if (this.#batches.get(key) === batch) this.#batches.delete(key)
      const { reject, resolve } = batch.done
      this.#ackAll(batch).then(resolve, (error: unknown) => reject(toError(error)))
    })
    return batch
  }

  async #ackAll(batch: AckBatch): Promise<void> {
    const { brokerName, infos, topic } = batch
    if (infos.length === 1) return this.#ackOne(topic, infos[0]!)
    const acks = batchAcksOf(this.#options.group, topic, infos)
    const body = encodeBody(BatchAckRequestBody, { acks, brokerName })
    try {
      await this.#ask(batch, () => createRequest(RequestCode.BATCH_ACK_MESSAGE, { body }))
    } catch (error) {
      const code = error instanceof ClientError ? error.responseCode : undefined
      if (code !== ResponseCode.REQUEST_CODE_NOT_SUPPORTED) throw error
      this.#withoutBatches.add(brokerName)
      await Promise.all(infos.map((info) => this.#ackOne(topic, info)))
    }
  }

  async #ackOne(topic: string, info: PopHandle): Promise<void> {
    await this.#ask({ topic, brokerName: info.brokerName }, () => {
      const extFields = encodeHeaderFields(AckMessageRequestHeader, this.#fieldsOf(topic, info))
      return createRequest(RequestCode.ACK_MESSAGE, { extFields })
    })
  }

  #fieldsOf(topic: string, info: PopHandle): HeaderInput<typeof AckMessageRequestHeader> {
    const { group } = this.#options
    return {
      consumerGroup: group,
      topic: storedTopicOf(topic, group, info.retryKind),
      queueId: info.queueId,
      offset: info.queueOffset,
      extraInfo: encodeExtraInfo(info),
      liteTopic: info.liteTopic,
      bname: info.brokerName,
    }
  }

  #ask(place: BrokerTopic, makeRequest: () => RemotingCommand): Promise<RemotingCommand> {
    const { retryMs } = this.#options
    return retryWhileAway(retryMs, () => askMaster(this.#instance, place, makeRequest()))
  }
}

/** Makes one entry of the messages that were popped together from one queue. */
function batchAcksOf(group: string, topic: string, infos: readonly ExtraInfo[]): BatchAck[] {
  const pops = new Map<string, ExtraInfo[]>()
  for (const info of infos) {
    const key = encodeExtraInfo({ ...info, queueOffset: 0 })
    const ofPop = pops.get(key) ?? []
    pops.set(key, ofPop)
    ofPop.push(info)
  }
  return [...pops.values()].map((ofPop) => {
    const { invisibleMs, popTimeMs, queueId, retryKind, reviveQueueId, startOffset } = ofPop[0]!
    const queueOffsets = ofPop.map(({ queueOffset }) => queueOffset)
    return {
      b: encodeAckBits(startOffset, queueOffsets),
      c: group,
      it: invisibleMs,
      pt: popTimeMs,
      q: queueId,
      r: String(retryKind),
      rq: reviveQueueId,
      so: startOffset,
      t: topic,
    }
  })
}
