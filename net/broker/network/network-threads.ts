/** Decides which thread serves a client's socket, and reports how busy the threads are. */
import type { Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { usableCores, usableMemory } from '../../../engine/base/host.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { MIB } from '../../../engine/base/units.ts'
import { fileAccess } from '../../../engine/file/file-access.ts'
import { NETWORK_THREADS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { MovedSocket, SocketMover } from '../../remoting/client-socket.ts'
import type { HandshakeRules } from '../../remoting/tls/handshakes.ts'
import type { Transport } from '../../remoting/transport.ts'
import type { Capability } from '../base/capability.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { NetworkThread, type ScanUsers, type ThreadHost } from './network-thread.ts'
import { Shortcuts } from './shortcuts.ts'

/** With fewer cores, the event loop and the store's threads need them all. */
const AUTO_CORES_MIN = 4
const AUTO_COUNT_MAX = 8
/** A thread takes 10 to 20 MiB, so all of them stay below a tenth of the memory. */
const AUTO_BYTES_PER_THREAD = 256 * MIB
const AUTO_BYTES_MIN = 2 * AUTO_BYTES_PER_THREAD
/** Sockets stay in their thread, and may get busy later. So their number starts threads too. */
const AUTO_SHARED_COUNT = 16
/** Beyond this utilization, a thread gets a new socket only if no other can start. */
const BUSY_SHARE = 0.5
/** A hop to a thread and back adds latency, and a few clients do not fill the event loop. */
const AUTO_LOCAL_COUNT = 8
/** The event loop serves new clients for this long after a thread has failed to start. */
const START_PAUSE_MS = 60_000
const SECOND_MS = 1000
const EVENT_LOOP = 'event-loop'

export interface ThreadPlan {
  readonly count: number
  /** Connections that stay on the event loop. */
  readonly localCount: number
  /** Each of N threads takes N times so many sockets before the next starts, unless it is busy. */
  readonly sharedCount: number
}

export function threadPlanOf(
  setting: BrokerConfig['networkThreads'],
  cores: number,
  memoryBytes: number,
): ThreadPlan {
  if (setting !== 'auto') return { count: setting, localCount: 0, sharedCount: 0 }
  const isSmall = cores < AUTO_CORES_MIN || memoryBytes < AUTO_BYTES_MIN
  const room = Math.min(cores / 2, memoryBytes / AUTO_BYTES_PER_THREAD, AUTO_COUNT_MAX)
  const count = isSmall ? 0 : Math.floor(room)
  return { count, localCount: AUTO_LOCAL_COUNT, sharedCount: AUTO_SHARED_COUNT }
}

export interface ThreadsParts {
  readonly transport: Transport
  readonly logger: Logger
  /** A shard has one core for itself. @default false */
  readonly isShard?: boolean
  /** Called when a thread starts: the event loop is busy, and the host has cores to spare. */
  readonly onStart?: () => void
}

/** The place of a thread. It starts for its first socket, also after an exit. */
interface Slot {
  readonly name: string
  thread: NetworkThread | undefined
  /** Of all its threads so far. */
  busyMs: number
  exitCount: number
  /** In the last second. */
  isBusy: boolean
}

export class NetworkThreads implements SocketMover, Capability, ThreadHost {
  readonly transport: Transport
  scanUsers: ScanUsers | undefined
  readonly #slots: readonly Slot[]
  readonly #logger: Logger
  readonly #onStart: (() => void) | undefined
  readonly #sharedCount: number
  #localRoom: number
  /** Ids are never reused, so a late command cannot reach another client. */
  #lastId = 0
  #pausedUntilMs = 0
  #isClosed = false
  #loop = performance.eventLoopUtilization()
  #busiest = { name: EVENT_LOOP, utilization: 0 }

  static of(setting: BrokerConfig['networkThreads'], parts: ThreadsParts): NetworkThreads {
    if (fileAccess() !== 'portable') {
      const cores = setting === 'auto' && parts.isShard !== true ? usableCores() : 1
      return new NetworkThreads(threadPlanOf(setting, cores, cores > 1 ? usableMemory() : 0), parts)
    }
    if (setting !== 'auto' && setting > 0) {
      parts.logger.warn(`networkThreads=${setting} has no effect in the portable mode`)
    }
    return new NetworkThreads({ count: 0, localCount: 0, sharedCount: 0 }, parts)
  }

  constructor(
    { count, localCount, sharedCount }: ThreadPlan,
    { transport, logger, onStart }: ThreadsParts,
  ) {
    this.transport = transport
    this.#slots = Array.from({ length: count }, (_, index) => {
      return { name: `network-${index}`, thread: undefined, busyMs: 0, exitCount: 0, isBusy: false }
    })
    this.#localRoom = localCount
    this.#sharedCount = sharedCount
    this.#logger = logger
    this.#onStart = onStart
  }

  useScans(users: Omit<ScanUsers, 'shortcuts'>): void {
    if (this.#slots.length === 0) return
    this.scanUsers = { ...users, shortcuts: new Shortcuts(users.scanner) }
  }

  move(socket: Socket, firstBytes: Buffer, rules?: HandshakeRules): MovedSocket | undefined {
    if (this.#slots.length === 0 || this.#isClosed) return undefined
    if (this.#localRoom > 0) {
      this.#localRoom -= 1
      socket.once('close', () => {
        this.#localRoom += 1
      })
      return undefined
    }
    const slot = this.#nextSlot()
    if (slot === undefined) return undefined
    slot.thread ??= this.#start(slot)
    this.#lastId += 1
    return slot.thread?.adopt(this.#lastId, socket, firstBytes, rules)
  }

  everySecond(): void {
    const before = this.#loop
    this.#loop = performance.eventLoopUtilization()
    const { active, idle } = performance.eventLoopUtilization(this.#loop, before)
    let busiest = { name: EVENT_LOOP, busyMs: active }
    for (const slot of this.#slots) {
      const busyMs = slot.thread?.takeBusyMs() ?? 0
      slot.busyMs += busyMs
      slot.isBusy = busyMs > BUSY_SHARE * (active + idle)
      if (busyMs > busiest.busyMs) busiest = { name: slot.name, busyMs }
    }
    const utilization = Math.min(1, busiest.busyMs / Math.max(1, active + idle))
    this.#busiest = { name: busiest.name, utilization }
  }

  runtimeRows(): RuntimeRows {
    return [
      ['networkThreads', this.#slots.length],
      ['busiestThread', this.#busiest.name],
      ['busiestThreadUtilization', this.#busiest.utilization.toFixed(2)],
    ]
  }

  writeMetrics(writer: SnapshotWriter): void {
    for (const slot of this.#slots) {
      if (!writer.row(NETWORK_THREADS)) return
      writer.label(slot.name)
      writer.value(slot.busyMs / SECOND_MS)
      writer.value(socketCountOf(slot))
      writer.value(slot.exitCount)
    }
  }

  /** Call it after the ports have closed, and before the store does. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.#slots.map(async ({ thread }) => thread?.close()))
  }

  /** That of the thread with the fewest sockets, or a free one if that thread has enough work. */
  #nextSlot(): Slot | undefined {
    const running = this.#slots.filter(({ thread }) => thread !== undefined)
    const [least] = running.sort((one, other) => socketCountOf(one) - socketCountOf(other))
    const countMax = Math.max(1, running.length * this.#sharedCount)
    const hasRoom = least !== undefined && !least.isBusy && socketCountOf(least) < countMax
    if (hasRoom || performance.now() < this.#pausedUntilMs) return least
    return this.#slots.find(({ thread }) => thread === undefined) ?? least
  }

  #start(slot: Slot): NetworkThread | undefined {
    try {
      this.#onStart?.()
      return new NetworkThread(slot.name, this, (reason) => this.#onExit(slot, reason))
    } catch (error) {
      this.#onExit(slot, describeError(error))
      return undefined
    }
  }

  #onExit(slot: Slot, reason: string): void {
    const { name, thread } = slot
    slot.thread = undefined
    if (this.#isClosed) return
    slot.exitCount += 1
    if (thread?.hasStarted === true) {
      const consequence = `its ${thread.socketCount} clients have to reconnect`
      this.#logger.error(`the thread ${name} has exited, and ${consequence}: ${reason}`)
      return
    }
    this.#pausedUntilMs = performance.now() + START_PAUSE_MS
    this.#logger.error(`the thread ${name} cannot start, so others serve its clients: ${reason}`)
  }
}

function socketCountOf({ thread }: Slot): number {
  return thread?.socketCount ?? 0
}
