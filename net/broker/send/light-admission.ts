/** Checks the light queues that a send names, before any of its messages is stored. */
import {
  flawOfLightName,
  flawOfLiteTopic,
  liteTopicOf,
} from '../../../engine/format/light-names.ts'
import { type RecordSource, recordBytes } from '../../../engine/format/record-encoder.ts'
import { PROPERTIES_MAX_BYTES } from '../../../engine/format/record-format.ts'
import { AppendOutcome, type LightQueues, type Store } from '../../../workers/store/store.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { Peer } from '../../remoting/peer.ts'
import type { AccessGuard } from '../access/access-guard.ts'
import { BrokerError } from '../base/broker-error.ts'
import { isDispatched, nameLightQueues, offsetsBytesMax } from '../base/light-dispatch.ts'
import { needToSend } from '../base/permissions.ts'
import { outcomeError } from '../base/store-failure.ts'
import { GROWTH_BYTES, newRecordBytesMax } from '../base/stored-again.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { messagesOf } from './batch-append.ts'
import type { Send } from './send.ts'

export interface LightAdmissionParts {
  readonly config: Pick<BrokerConfig, 'enableLmqQuota' | 'lightQueueCountMax'>
  readonly store: Store
  readonly guard: Pick<AccessGuard, 'checkContent' | 'isOn'>
}

export class LightAdmission {
  readonly #parts: LightAdmissionParts
  readonly #light: LightQueues

  constructor(parts: LightAdmissionParts, light: LightQueues) {
    this.#parts = parts
    this.#light = light
  }

  /**
   * Gives a single message its accepted form, see {@link nameLightQueues}.
   * @returns false when the send has to wait for a rebuild of the light queues
   * @throws {BrokerError} MESSAGE_ILLEGAL, NO_PERMISSION, LMQ_QUOTA_EXCEEDED
   * @throws {StoreError} when the light queues take no messages
   */
  admit(send: Send, topic: string, peer: Peer): boolean {
    const { guard } = this.#parts
    const { streams } = this.#light
    const names =
      send.form === 'single' ? this.#namesOf(send.source, topic) : this.#namesOfBatch(send, topic)
    if (names.length === 0) return true
    for (const name of names) checkName(name, topic)
    if (guard.isOn) {
      // The request's own check covers the lite topics of its topic.
      const needs = names.map(needToSend).filter(({ name }) => name !== topic)
      if (needs.length > 0) guard.checkContent(send.userName, RequestCode.SEND_MESSAGE, needs, peer)
    }
    const failure = streams.isReady ? streams.obstacle : streams.failure
    if (failure !== undefined) throw failure
    if (!streams.isReady) return false
    const excess = this.#beyondQuota(names)
    if (excess === undefined) return true
    const { lightQueueCountMax } = this.#parts.config
    const quota = `${lightQueueCountMax} light queues and lite topics (maxLmqConsumeQueueNum)`
    throw new BrokerError(ResponseCode.LMQ_QUOTA_EXCEEDED, `${excess} would exceed ${quota}`)
  }

  /**
   * The stream of a lite topic, or -1 for a new one. Undefined unless {@link admit} would accept a
   * message of usual size at once.
   * @param unseenCount so many names may be added by records that the log does not have yet
   */
  acceptedStream(topic: string, liteTopic: string, unseenCount: number): number | undefined {
    const { streams } = this.#light
    if (!streams.isReady || streams.obstacle !== undefined) return undefined
    if (!isDispatched(topic) || flawOfLiteTopic(liteTopic) !== undefined) return undefined
    const id = streams.find(topic, liteTopic)
    return id >= 0 || this.#roomCount > unseenCount ? id : undefined
  }

  #namesOfBatch({ form, source }: Send, topic: string): readonly string[] {
    const names = new Set(form === 'whole' ? this.#namesOf(source, topic) : [])
    for (const message of messagesOf(source)) {
      for (const name of this.#namesOf(message, topic)) names.add(name)
    }
    if (form === 'batch' || names.size === 0) return [...names]
    throw illegal(`topic ${topic} keeps batches whole (queue.type): they enter no light queue`)
  }

  /** The message must have room for its offsets, even after a delay or a transaction. */
  #namesOf(source: RecordSource, topic: string): readonly string[] {
    const { store } = this.#parts
    const names = nameLightQueues(source, topic)
    if (names.length === 0) return names
    const addedBytes = offsetsBytesMax(names.length) + GROWTH_BYTES
    if (source.propertiesEnd - source.propertiesStart + addedBytes > PROPERTIES_MAX_BYTES) {
      throw illegal(`the properties leave no room for offsets in ${names.length} light queues`)
    }
    if (recordBytes(source) + addedBytes <= newRecordBytesMax(store.log)) return names
    throw outcomeError(AppendOutcome.SEGMENT_TOO_SMALL, store)
  }

  /** For new names. */
  get #roomCount(): number {
    const { enableLmqQuota, lightQueueCountMax } = this.#parts.config
    return enableLmqQuota ? lightQueueCountMax - this.#light.count : Number.POSITIVE_INFINITY
  }

  /** @returns a new name for which there is no room */
  #beyondQuota(names: readonly string[]): string | undefined {
    const roomCount = this.#roomCount
    if (names.length <= roomCount) return undefined
    const added = names.filter((name) => this.#light.idOf(name) < 0)
    return added.length <= roomCount ? undefined : added.at(-1)
  }
}

function checkName(name: string, topic: string): void {
  const lite = liteTopicOf(name)
  const flaw = lite === undefined ? flawOfLightName(name) : flawOfLiteTopic(lite.liteTopic)
  if (flaw !== undefined) throw illegal(flaw)
  if (lite === undefined || lite.parent === topic) return
  throw illegal(`a message of ${topic} cannot enter a lite topic of another topic`)
}

function illegal(remark: string): BrokerError {
  return new BrokerError(ResponseCode.MESSAGE_ILLEGAL, remark)
}
