/**
 * Lets the sends of a command share flushes, and stores none after a failed one of the same order.
 *
 * The sends that wait leave together as a wave, each linked to its predecessor. The first wave is
 * one plain send, and waves double while the broker keeps up. After a rejection, they begin again
 * with that send alone, so rate limits and errors work as for a sender that waits for each message.
 */
import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import { type SendLink, WAVE_COUNT_MAX } from '../../protocol/linked-send.ts'
import { isUnknownRequest } from '../admin/admin-calls.ts'
import { ClientError } from '../message/client-error.ts'
import type { SendOptions, SendResult } from '../message/message.ts'

/** After a longer wave, the next is half as large, so that its sends stay in their time limit. */
const BRISK_MS = 500

const LINK = Symbol('link')
type LinkedOptions = SendOptions & { readonly [LINK]?: SendLink | undefined }

interface Waiting extends PromiseWithResolvers<SendResult> {
  readonly order: string | undefined
  readonly attempt: (link?: SendLink) => Promise<SendResult>
}

let waveCount = 0

export class SendWaves {
  #waiting: Waiting[] = []
  /** The first failure of each order. */
  readonly #failures = new Map<string | undefined, unknown>()
  #countMax = 1
  #isRunning = false
  /** False once a broker has not known links, as RocketMQ's do not. */
  #canLink = true

  /**
   * @param order names the sends that are stored without a gap; undefined for none
   * @param attempt is called again after a rejection in a wave
   * @throws {ClientError} as `attempt`; after a failure in the order, with the code of that
   */
  send(order: string | undefined, attempt: Waiting['attempt']): Promise<SendResult> {
    const waiting = { ...Promise.withResolvers<SendResult>(), order, attempt }
    this.#waiting.push(waiting)
    if (!this.#isRunning) void this.#run()
    return waiting.promise
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    this.#isRunning = true
    while (this.#waiting.length > 0) {
      // The caller adds what it has at hand.
      await nextTurn()
      const wave = this.#nextWave()
      const startedMs = performance.now()
      const rejected = this.#settle(wave, await Promise.allSettled(this.#start(wave)))
      this.#waiting = [...rejected, ...this.#waiting]
      const isBrisk = performance.now() - startedMs < BRISK_MS
      if (rejected.length > 0) this.#countMax = 1
      else if (!isBrisk) this.#countMax = Math.ceil(wave.length / 2)
      else this.#countMax = Math.min(Math.max(this.#countMax, 2 * wave.length), WAVE_COUNT_MAX)
    }
    this.#isRunning = false
  }

  #nextWave(): Waiting[] {
    const wave: Waiting[] = []
    const orders = new Set<string | undefined>()
    let takenCount = 0
    for (const next of this.#waiting) {
      const needsLink = next.order !== undefined && orders.has(next.order)
      if (wave.length === this.#countMax || (needsLink && !this.#canLink)) break
      takenCount += 1
      orders.add(next.order)
      if (this.#failures.has(next.order)) next.reject(notSent(this.#failures.get(next.order)))
      else wave.push(next)
    }
    this.#waiting.splice(0, takenCount)
    return wave
  }

  #start(sends: readonly Waiting[]): Promise<SendResult>[] {
    const wave = ++waveCount
    const byOrder = Map.groupBy(sends, ({ order }) => order)
    const latest = new Map<string, number>()
    return sends.map(({ attempt, order }, place) => {
      if (order === undefined || byOrder.get(order)!.length === 1) return Promise.try(attempt)
      const after = latest.get(order)
      latest.set(order, place)
      return Promise.try(attempt, { wave, place, after })
    })
  }

  /** @returns the sends to repeat */
  #settle(wave: readonly Waiting[], results: PromiseSettledResult<SendResult>[]): Waiting[] {
    const rejected: Waiting[] = []
    for (const [place, result] of results.entries()) {
      const send = wave[place]!
      if (result.status === 'fulfilled') send.resolve(result.value)
      else if (wave.length > 1 && mayPassAlone(result.reason)) {
        this.#canLink &&= !isUnknownRequest(result.reason)
        rejected.push(send)
      } else {
        if (send.order !== undefined) this.#failures.getOrInsert(send.order, result.reason)
        send.reject(result.reason)
      }
    }
    return rejected
  }
}

/** Options of `Producer.send` with the link that {@link SendWaves} has given to an attempt. */
export function linked(options: SendOptions, link: SendLink | undefined): LinkedOptions {
  return { ...options, [LINK]: link }
}

export function linkIn(options: LinkedOptions): SendLink | undefined {
  return options[LINK]
}

/** Whether a broker has rejected the message, perhaps because of the other sends. */
function mayPassAlone(error: unknown): boolean {
  return error instanceof ClientError && error.responseCode !== undefined && !error.mayBeStored
}

function notSent(cause: unknown): ClientError {
  const code = cause instanceof ClientError ? cause.code : 'CLIENT_REQUEST_REFUSED'
  return new ClientError(code, 'not sent, since an earlier message of its order has failed', {
    cause,
  })
}
