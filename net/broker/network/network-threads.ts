/** Starts the threads, moves sockets as `placement.ts` says, and reports how busy all are. */
import type { Socket } from 'node:net'
import { describeError } from '../../../engine/base/errors.ts'
import { spareThreadsMax, usableCores } from '../../../engine/base/host.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import { fileAccess } from '../../../engine/file/file-access.ts'
import { NETWORK_THREADS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import type { MovedSocket, SocketMover } from '../../remoting/client-socket.ts'
import type { HandshakeRules } from '../../remoting/tls/handshakes.ts'
import type { Transport } from '../../remoting/transport.ts'
import type { Capability } from '../base/capability.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { MovableSocket } from './movable-socket.ts'
import { NetworkThread, type ScanUsers, type ThreadHost } from './network-thread.ts'
import { LOADED_THREAD_COUNT, type Move, Placement, threadForNew } from './placement.ts'
import { Shortcuts } from './shortcuts.ts'

/** With fewer cores, the event loop and the store's threads need them all. */
const AUTO_CORES_MIN = 4
const AUTO_COUNT_MIN = 2
const AUTO_COUNT_MAX = 8
/** Sockets that move at a time, and the pause before the next ones. */
const MOVING_COUNT_MAX = 16
const MOVE_PAUSE_MS = 1
/** Threads count as loaded from this share of a core. */
const LOADED_SHARE = 0.1
/** No thread starts for this long after one has failed to. */
const START_PAUSE_MS = 60_000
const EVENT_LOOP = 'event-loop'

export interface ThreadPlan {
  readonly count: number
  /** Otherwise, all threads run, and serve all sockets. */
  readonly followsLoad: boolean
}

/** @param spareCount see {@link spareThreadsMax} */
export function autoThreadCount(cores: number, spareCount: number): number {
  if (cores < AUTO_CORES_MIN || spareCount < AUTO_COUNT_MIN) return 0
  return Math.min(Math.floor(cores / 2), spareCount, AUTO_COUNT_MAX)
}

export interface ThreadsParts {
  readonly transport: Transport
  readonly logger: Logger
  /** A shard has one core for itself. @default false */
  readonly isShard?: boolean
  /** `possible` is for gRPC, which has a certificate of its own. @default 'none' */
  readonly tls?: 'configured' | 'possible' | 'none'
  /** Learns each second whether the threads have work. */
  readonly onMeasured?: (areLoaded: boolean) => void
}

/** The place of a thread, and of its successor after an exit. */
interface Slot {
  readonly name: string
  thread: NetworkThread | undefined
  /** Of all its threads so far. */
  busyMs: number
  exitCount: number
}

export class NetworkThreads implements SocketMover, Capability, ThreadHost {
  readonly transport: Transport
  scanUsers: ScanUsers | undefined
  readonly #parts: ThreadsParts
  readonly #slots: readonly Slot[]
  /** Undefined with a fixed number of threads. */
  readonly #placement: Placement | undefined
  readonly #plainSockets = new Set<MovableSocket>()
  /** It never falls: a thread does not stop. */
  #wantedCount = 0
  #moveTimer: NodeJS.Timeout | undefined
  #pausedUntilMs = 0
  #isClosed = false
  #loop = performance.eventLoopUtilization()
  #busiest = { name: EVENT_LOOP, utilization: 0 }

  static of(setting: BrokerConfig['networkThreads'], parts: ThreadsParts): NetworkThreads {
    const isPortable = fileAccess() === 'portable'
    if (setting === 'auto') {
      const cores = isPortable || parts.isShard === true ? 1 : usableCores()
      const count = autoThreadCount(cores, spareThreadsMax())
      return new NetworkThreads({ count, followsLoad: true }, parts)
    }
    if (isPortable && setting > 0) {
      parts.logger.warn(`networkThreads=${setting} has no effect in the portable mode`)
    }
    return new NetworkThreads({ count: isPortable ? 0 : setting, followsLoad: false }, parts)
  }

  /** Starts the threads that the first clients may need: a TLS session cannot move later. */
  constructor({ count, followsLoad }: ThreadPlan, parts: ThreadsParts) {
    this.transport = parts.transport
    this.#parts = parts
    this.#slots = Array.from({ length: count }, (_, index) => {
      return { name: `network-${index}`, thread: undefined, busyMs: 0, exitCount: 0 }
    })
    this.#placement = followsLoad ? new Placement() : undefined
    const forTls = { configured: LOADED_THREAD_COUNT, possible: 1, none: 0 }[parts.tls ?? 'none']
    this.#want(followsLoad ? forTls : count)
  }

  /** Resolves when each thread that is starting takes sockets, or has failed. */
  async whenStarted(): Promise<void> {
    await Promise.all(this.#slots.map(async ({ thread }) => thread?.loaded))
  }

  useScans(users: Omit<ScanUsers, 'shortcuts'>): void {
    if (this.#slots.length === 0) return
    this.scanUsers = { ...users, shortcuts: new Shortcuts(users.scanner) }
  }

  move(accepted: Socket, firstBytes: Buffer, rules?: HandshakeRules): MovedSocket | undefined {
    if (this.#slots.length === 0 || this.#isClosed) return undefined
    const isEncrypted = rules !== undefined
    const thread = isEncrypted || this.#placement === undefined ? this.#threadForNew() : undefined
    if (isEncrypted && thread === undefined) return undefined
    const socket = new MovableSocket(accepted, isEncrypted, this.transport.receiveBuffer)
    if (thread === undefined) socket.stay()
    else thread.adopt(socket, rules && { firstBytes, rules })
    if (isEncrypted) {
      this.#want(this.#placement?.threadCount(this.#running) ?? 0)
    } else {
      socket.push(Buffer.from(firstBytes))
      this.#plainSockets.add(socket.once('close', () => this.#plainSockets.delete(socket)))
    }
    return socket
  }

  everySecond(): void {
    const before = this.#loop
    this.#loop = performance.eventLoopUtilization()
    const { active, idle } = performance.eventLoopUtilization(this.#loop, before)
    const roundMs = Math.max(1, active + idle)
    this.#busiest = { name: EVENT_LOOP, utilization: active / roundMs }
    if (this.#slots.length === 0) return
    let threadsShare = 0
    for (const slot of this.#slots) {
      const utilization = slot.thread?.measure(roundMs) ?? 0
      slot.busyMs += utilization * roundMs
      threadsShare += utilization
      if (utilization > this.#busiest.utilization) this.#busiest = { name: slot.name, utilization }
    }
    for (const socket of this.#plainSockets) {
      socket.countShortcuts()
      socket.traffic.endRound(roundMs / SECOND_MS)
    }
    this.#parts.onMeasured?.(threadsShare >= LOADED_SHARE)
    this.#placement?.measure(active / roundMs, this.#plainSockets, this.#running)
    this.#want(this.#placement?.threadCount(this.#running) ?? 0)
    this.#place()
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
      writer.value(slot.thread?.socketCount ?? 0)
      writer.value(slot.exitCount)
    }
  }

  /** Call it after the ports have closed, and before the store does. */
  async close(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#moveTimer)
    await Promise.all(this.#slots.map(async ({ thread }) => thread?.close()))
  }

  /** Only these get sockets, so no client waits for a start. */
  get #running(): NetworkThread[] {
    return this.#slots.flatMap(({ thread }) => (thread?.hasStarted === true ? thread : []))
  }

  #threadForNew(): NetworkThread | undefined {
    const isFixed = this.#placement === undefined
    return threadForNew(this.#running, (one) => (isFixed ? one.socketCount : one.sessionCount))
  }

  /** It waits for threads that are starting, which would otherwise get no sockets. */
  #place(): void {
    if (this.#isClosed || this.#slots.some(({ thread }) => thread?.hasStarted === false)) return
    const sockets = this.#plainSockets
    const threads = this.#running
    const ofFixed = () =>
      [...sockets]
        .filter(({ thread }) => thread === undefined)
        .map((socket, at) => [socket, threads[at % threads.length]] as const)
    clearTimeout(this.#moveTimer)
    this.#moveSome(this.#placement?.moves(sockets, threads) ?? ofFixed(), [])
  }

  /** What cannot move now is left to the next round. */
  #moveSome(moves: Move<MovableSocket, NetworkThread>[], begun: readonly MovableSocket[]): void {
    const moving = begun.filter(({ isMoving }) => isMoving)
    for (const [socket, thread] of moves.splice(0, MOVING_COUNT_MAX - moving.length)) {
      if (thread === undefined) socket.recall()
      else if (socket.mayEnter && !thread.hasExited) thread.adopt(socket)
      moving.push(socket)
    }
    if (moves.length === 0) return
    this.#moveTimer = setTimeout(() => this.#moveSome(moves, moving), MOVE_PAUSE_MS)
  }

  #want(count: number): void {
    this.#wantedCount = Math.max(this.#wantedCount, count)
    for (const slot of this.#slots.slice(0, this.#wantedCount)) {
      if (this.#isClosed || performance.now() < this.#pausedUntilMs) return
      if (slot.thread === undefined) this.#start(slot)
    }
  }

  #start(slot: Slot): void {
    try {
      slot.thread = new NetworkThread(slot.name, this, (reason) => this.#onExit(slot, reason))
      void slot.thread.loaded.then(() => this.#place())
    } catch (error) {
      this.#onExit(slot, describeError(error))
    }
  }

  #onExit(slot: Slot, reason: string): void {
    const { logger } = this.#parts
    const { name, thread } = slot
    slot.thread = undefined
    if (this.#isClosed) return
    slot.exitCount += 1
    if (thread?.hasStarted === true) {
      const consequence = `its ${thread.socketCount} clients have to reconnect`
      logger.error(`the thread ${name} has exited, and ${consequence}: ${reason}`)
      this.#start(slot)
      return
    }
    this.#pausedUntilMs = performance.now() + START_PAUSE_MS
    logger.error(`the thread ${name} cannot start, so others serve its clients: ${reason}`)
  }
}
