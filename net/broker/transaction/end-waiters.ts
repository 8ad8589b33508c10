import type { Store } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { SUCCESS_BYTES_MAX, writeSuccess } from '../../protocol/success-response.ts'
import type { Connection } from '../../remoting/connection.ts'
import { SERIALIZE_TYPE_JSON } from '../../remoting/frame-format.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import { assertDurable, type Durability, type LateAnswer } from '../base/durability.ts'
import { HalfState, type HalfTable } from './half-table.ts'

const LOST: LateAnswer = {
  code: ResponseCode.SERVICE_NOT_AVAILABLE,
  remark: 'the end of the transaction could not be stored: the log of the broker says why',
}

export type EndDurability = Pick<Durability, 'isWaitedFor' | 'whenDurable'>

/** A producer that waits for the response to its commit or rollback. */
export interface WaitingProducer {
  /** Queue offset of the half message. */
  offset: number
  connection: Connection | undefined
  serializeType: number
  opaque: number
}

/** Producers and administrators that wait until the end of a transaction is durable. */
export class EndWaiters {
  readonly #store: Store
  readonly #table: HalfTable
  readonly #durability: EndDurability
  /** The first {@link #producerCount} wait. The other objects are reused. */
  readonly #producers: WaitingProducer[] = []
  #producerCount = 0
  #resolvers: (() => void)[] = []

  constructor(store: Store, table: HalfTable, durability: EndDurability) {
    this.#durability = durability
    this.#store = store
    this.#table = table
  }

  /** Adds a producer, which the caller fills in. Its request is answered here. */
  addProducer(): WaitingProducer {
    const index = this.#producerCount
    this.#producerCount += 1
    this.#producers[index] ??= { offset: 0, connection: undefined, serializeType: 0, opaque: 0 }
    return this.#producers[index]
  }

  /**
   * Resolves when the end of a transaction is durable.
   * @throws {BrokerError} when it was lost, or may be: its producer will be asked
   */
  async whenEnded(offset: number): Promise<void> {
    while (this.#state(offset) === HalfState.ENDING) {
      await new Promise<void>((resolve) => this.#resolvers.push(resolve))
    }
    assertDurable(this.#state(offset) === HalfState.ENDED ? await this.#whenDurable() : LOST)
  }

  /** Call it when decisions were written or lost. */
  wake(): void {
    const resolvers = this.#resolvers
    this.#resolvers = []
    for (const resolve of resolvers) resolve()
    const producers = this.#producers
    const ended: WaitingProducer[] = []
    let waitingCount = 0
    for (let index = 0; index < this.#producerCount; index += 1) {
      const producer = producers[index]!
      if (this.#answer(producer, ended)) continue
      producers[index] = producers[waitingCount]!
      producers[waitingCount] = producer
      waitingCount += 1
    }
    this.#producerCount = waitingCount
    if (ended.length === 0) return
    void this.#whenDurable().then((late) => {
      for (const producer of ended) respond(producer, late)
    })
  }

  /** Never rejects: what it waits for is written. */
  #whenDurable(): Promise<LateAnswer | undefined> {
    return this.#durability.whenDurable(this.#store.log.writtenOffset)
  }

  /**
   * @param ended gets the producer if its decision is written, but has to become durable
   * @returns false when the decision is not written yet
   */
  #answer(producer: WaitingProducer, ended: WaitingProducer[]): boolean {
    const state = this.#state(producer.offset)
    if (state === HalfState.ENDING) return false
    if (state !== HalfState.ENDED) respond(producer, LOST)
    else if (this.#durability.isWaitedFor) ended.push({ ...producer })
    else respond(producer, undefined)
    producer.connection = undefined
    return true
  }

  /** ENDED, ENDING, or another state when the decision was lost. */
  #state(offset: number): HalfState {
    const table = this.#table
    // The log may have taken back the half message, too.
    const state = offset < table.end ? table.state(offset) : HalfState.UNREAD
    const isStopped = this.#store.log.refusal !== undefined
    return state === HalfState.ENDING && isStopped ? HalfState.OPEN : state
  }
}

function respond(producer: WaitingProducer, late: LateAnswer | undefined): void {
  const { connection, opaque } = producer
  if (connection === undefined) return
  if (late === undefined) {
    const { buffer, at } = connection.reserve(SUCCESS_BYTES_MAX)
    connection.commit(writeSuccess(buffer, at, producer.serializeType, opaque) - at)
    return
  }
  const serializeType = producer.serializeType === SERIALIZE_TYPE_JSON ? 'JSON' : 'ROCKETMQ'
  connection.send(createResponse({ opaque, serializeType }, late.code, { remark: late.remark }))
}
