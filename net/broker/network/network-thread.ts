/** One network thread, as the event loop sees it from its start until its exit. */
import type { Socket } from 'node:net'
import type { Worker } from 'node:worker_threads'
import { describeError } from '../../../engine/base/errors.ts'
import { nextTick, setTimeout } from '../../../engine/base/real-timers.ts'
import { assertRoomForThread, startThread } from '../../../engine/base/supervised-thread.ts'
import { closeDescriptor, openPipe } from '../../../engine/file/posix.ts'
import { storeThreadOptions } from '../../../workers/threads/thread-script.ts'
import type { RequestScanner } from '../../protocol/scanner/request-scanner.ts'
import type { HandshakeRules } from '../../remoting/tls/handshakes.ts'
import { BATCH_BYTES, type InputSource, type Transport } from '../../remoting/transport.ts'
import type { FrameGuard } from '../access/frames/frame-guard.ts'
import type { SigningKey } from '../access/frames/key-table.ts'
import { ChannelReader, ChannelRecord, ChannelWriter, createChannel } from './channel.ts'
import type { MovableSocket, SocketThread } from './movable-socket.ts'
import type { ThreadLoad } from './placement.ts'
import {
  type Adoption,
  type Command,
  isInput,
  type KeyUpdate,
  Report,
  type ThreadSetup,
  type TlsStart,
} from './records.ts'
import type { Shortcuts } from './shortcuts.ts'
import { closePipe, listenTo, type WakePipe, wake } from './wake-pipe.ts'

const SCRIPT = new URL('./network-worker.js', import.meta.url)
/** Commands that found the channel full are offered again after this time. */
const RETRY_MS = 1
const EXITED = 'its network thread has exited'

/** Ids are never reused, so a late command cannot reach another client. */
let lastId = 0

/** The parts of a broker that use the scans of its threads. */
export interface ScanUsers {
  readonly scanner: RequestScanner
  /** Undefined while access is open to all. */
  readonly frameGuard: Pick<FrameGuard, 'keys'> | undefined
  readonly shortcuts: Shortcuts
}

/** What the threads of a broker have in common. */
export interface ThreadHost {
  readonly transport: Transport
  /** Undefined until the broker has its parts, and where WebAssembly cannot run. */
  readonly scanUsers: ScanUsers | undefined
}

export class NetworkThread implements SocketThread, InputSource, ThreadLoad {
  readonly record = new ChannelRecord<Command>()
  hasStarted = false
  hasExited = false
  busyShare = 0
  sessionCount = 0
  readonly #host: ThreadHost
  readonly #worker: Worker
  readonly #pipes: WakePipe[] = []
  readonly #listener: Socket | undefined
  readonly #reports: ChannelReader<Report>
  readonly #commands: ChannelWriter<Command>
  /** The limits of unsent output bound them. */
  readonly #waiting: ChannelRecord<Command>[] = []
  readonly #sockets = new Map<number, MovableSocket>()
  readonly #postedRules = new Map<TlsStart['protocol'], HandshakeRules>()
  readonly #loaded = Promise.withResolvers<void>()
  #postedKeys: readonly SigningKey[] | undefined
  #postedKeyCount = 0
  /** Active time that was taken, or was a wait. */
  #countedMs = 0
  /** Whether the next command needs no call of its own to be published. */
  #isPublishing = false
  #retryTimer: NodeJS.Timeout | undefined

  /**
   * @param onExit is called before its sockets are closed
   * @throws when the process may not start a thread
   */
  constructor(name: string, host: ThreadHost, onExit: (reason: string) => void) {
    const channels = { commands: createChannel(), reports: createChannel() }
    this.#reports = new ChannelReader(channels.reports)
    this.#host = host
    try {
      assertRoomForThread()
      const [commandPipe, reportPipe] = [this.#openPipe(), this.#openPipe()]
      const setup: ThreadSetup = { name, ...channels, commandPipe, reportPipe }
      const options = { ...storeThreadOptions(name), workerData: setup }
      this.#listener = listenTo(reportPipe, this.#onWake)
      this.#commands = new ChannelWriter(setup.commands, () => {
        if (!this.hasExited) wake(commandPipe)
      })
      this.#worker = startThread(SCRIPT, options, (failure) => {
        this.#release()
        this.#closeReturned()
        onExit(describeError(failure ?? 'exit code 0'))
        for (const socket of this.#sockets.values()) socket.onClosed(EXITED)
        this.#sockets.clear()
      })
    } catch (error) {
      this.#release()
      throw error
    }
  }

  get socketCount(): number {
    return this.#sockets.size
  }

  get shortcuts(): Shortcuts | undefined {
    return this.#host.scanUsers?.shortcuts
  }

  /** Resolves when it has started or exited. */
  get loaded(): Promise<void> {
    return this.#loaded.promise
  }

  /** Ends a round. Its start and its waits for the event loop do not count as work. */
  measure(roundMs: number): number {
    const { active } = this.#worker.performance.eventLoopUtilization()
    const busyMs = Math.max(0, active - this.#countedMs)
    this.#countedMs += busyMs
    this.busyShare = this.hasStarted ? Math.min(1, busyMs / roundMs) : 0
    return this.busyShare
  }

  /** @param handshake for an encrypted socket */
  adopt(socket: MovableSocket, handshake?: { firstBytes: Buffer; rules: HandshakeRules }): void {
    const id = ++lastId
    this.#sockets.set(id, socket)
    if (socket.encrypted) this.sessionCount += 1
    const tls = handshake && this.#tlsStart(handshake.firstBytes, handshake.rules)
    this.#worker.postMessage({ id, descriptor: socket.enter(this, id), tls } satisfies Adoption)
  }

  command(record: ChannelRecord<Command>): void {
    if (this.#waiting.length > 0 || !this.#commands.write(record)) this.#waiting.push(record.copy())
    if (this.#isPublishing) return
    this.#isPublishing = true
    nextTick(this.#publish)
  }

  readBatch(buffer: Buffer): void {
    this.#isPublishing = true
    const reports = this.#reports.read(buffer)
    if (reports === undefined) return
    const { scanner, frameGuard, shortcuts } = this.#host.scanUsers ?? {}
    const at = scanner?.memory.positionOf(reports.bytes) ?? 0
    try {
      const { intake } = this.#host.transport
      if (intake !== undefined) shortcuts?.takeSends(reports, this, intake)
      while (reports.next()) {
        const { kind, count, start, end } = reports
        if (isInput(kind)) scanner?.offerScans(at + start, at + start + count, at + end)
        this.#deliver(reports)
      }
    } finally {
      // Other input will lie at the same place.
      scanner?.offerScans(0, 0, 0)
    }
    if (frameGuard !== undefined) this.#postKeys(frameGuard.keys)
  }

  endTick(): boolean {
    this.#publish()
    if (!this.#reports.sleep()) return true
    // Ticks need not look at a thread without sockets: its next report wakes the event loop.
    if (this.#sockets.size === 0) this.#host.transport.sources.delete(this)
    return false
  }

  /** To terminate a thread that is loading its code can abort the process. */
  async close(): Promise<void> {
    await this.#loaded.promise
    await this.#worker.terminate()
  }

  #openPipe(): WakePipe {
    const pipe = openPipe()
    this.#pipes.push(pipe)
    return pipe
  }

  #release(): void {
    this.hasExited = true
    this.#host.transport.sources.delete(this)
    this.#loaded.resolve()
    this.#listener?.destroy()
    for (const pipe of this.#pipes) closePipe(pipe)
  }

  /** The descriptors in the last reports have no other owner. */
  #closeReturned(): void {
    const reports = this.#reports.read(Buffer.allocUnsafeSlow(BATCH_BYTES))
    while (reports?.next() === true) {
      if (reports.kind === Report.RETURNED && reports.count >= 0) closeDescriptor(reports.count)
    }
  }

  #deliver(report: ChannelRecord<Report>): void {
    const socket = this.#sockets.get(report.id)
    if (report.kind === Report.CLOSED) {
      this.#sockets.delete(report.id)
      if (socket?.encrypted === true) this.sessionCount -= 1
    } else if (report.kind === Report.STARTED) {
      this.measure(1)
      this.hasStarted = true
      this.#loaded.resolve()
    } else if (report.kind === Report.WAITED) this.#countedMs += report.count
    socket?.onReport(report)
  }

  #postKeys(keys: readonly SigningKey[]): void {
    const isFresh = keys !== this.#postedKeys
    if (!isFresh && keys.length === this.#postedKeyCount) return
    const update: KeyUpdate = { keys: keys.slice(isFresh ? 0 : this.#postedKeyCount), isFresh }
    this.#postedKeys = keys
    this.#postedKeyCount = keys.length
    this.#worker.postMessage(update)
  }

  readonly #onWake = (): void => {
    const { transport } = this.#host
    if (!this.hasExited) transport.sources.add(this)
    transport.schedule()
  }

  readonly #publish = (): void => {
    const waiting = this.#waiting
    let count = 0
    while (count < waiting.length && this.#commands.write(waiting[count]!)) count += 1
    if (count > 0) waiting.splice(0, count)
    this.#commands.publish()
    this.#isPublishing = false
    if (waiting.length === 0 || this.hasExited) return
    this.#retryTimer = this.#retryTimer?.refresh() ?? setTimeout(this.#publish, RETRY_MS)
  }

  #tlsStart(firstBytes: Buffer, rules: HandshakeRules): TlsStart {
    const { protocol } = rules
    const isKnown = this.#postedRules.get(protocol) === rules
    this.#postedRules.set(protocol, rules)
    // A message would carry all memory of which a Buffer is a part.
    return { firstBytes: new Uint8Array(firstBytes), protocol, rules: isKnown ? undefined : rules }
  }
}
