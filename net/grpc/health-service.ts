/** `grpc.health.v1.Health`, for load balancers. */
import { performance } from '../../engine/base/real-timers.ts'
import { KIB } from '../../engine/base/units.ts'
import type { Operations } from './operations.ts'
import { SERVICE } from './protocol/definitions.ts'
import { type Call, GrpcStatus } from './transport/call.ts'

const ServingStatus = { SERVING: 1, NOT_SERVING: 2, SERVICE_UNKNOWN: 3 } as const
const REQUEST_BYTES_MAX = KIB
/** A watch repeats its status, so that proxies keep it open and TCP notices a dead peer. */
const REPEAT_MS = 30_000

interface Watch {
  readonly isKnown: boolean
  status: number
  sentMs: number
}

export class HealthService {
  readonly #broker: Pick<Operations, 'isServing'>
  readonly #watches = new Map<Call, Watch>()
  #isClosed = false

  constructor(broker: Pick<Operations, 'isServing'>) {
    this.#broker = broker
  }

  begin(call: Call): void {
    call.requestBytesMax = REQUEST_BYTES_MAX
    call.readOne((request) => {
      const { service } = request as { readonly service: string }
      const isKnown = service === '' || service === SERVICE
      if (call.method.name === 'Watch') this.#watch(call, isKnown)
      else if (isKnown) call.end([{ status: this.#status }])
      else call.fail(GrpcStatus.NOT_FOUND, `no service ${service}`)
    })
  }

  /** @param nowMs by `performance.now()` */
  everySecond(nowMs: number): void {
    if (this.#watches.size === 0) return
    const status = this.#status
    for (const [call, watch] of this.#watches) this.#update(call, watch, status, nowMs)
  }

  close(): void {
    this.#isClosed = true
    this.endWatches(() => true)
  }

  /** Tells them that the broker stops, and ends them. */
  endWatches(isChosen: (call: Call) => boolean): void {
    const nowMs = performance.now()
    for (const [call, watch] of this.#watches) {
      if (isChosen(call)) this.#end(call, watch, nowMs)
    }
  }

  get #status(): number {
    const isServing = !this.#isClosed && this.#broker.isServing()
    return isServing ? ServingStatus.SERVING : ServingStatus.NOT_SERVING
  }

  #watch(call: Call, isKnown: boolean): void {
    const watch = { isKnown, status: 0, sentMs: 0 }
    this.#watches.set(call, watch)
    call.onClose(() => this.#watches.delete(call))
    if (call.connection.isDraining) this.#end(call, watch, performance.now())
    else this.#update(call, watch, this.#status, performance.now())
  }

  #end(call: Call, watch: Watch, nowMs: number): void {
    this.#update(call, watch, ServingStatus.NOT_SERVING, nowMs)
    call.fail(GrpcStatus.UNAVAILABLE, 'the broker stops')
  }

  #update(call: Call, watch: Watch, brokerStatus: number, nowMs: number): void {
    const status = watch.isKnown ? brokerStatus : ServingStatus.SERVICE_UNKNOWN
    if (status !== watch.status || nowMs - watch.sentMs >= REPEAT_MS) {
      watch.status = status
      watch.sentMs = nowMs
      call.write({ status })
    }
    call.connection.keepAlive()
  }
}
