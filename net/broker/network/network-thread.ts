/** One network thread, as the event loop sees it from its start until its exit. */
import type { Socket } from 'node:net'
import type { Worker } from 'node:worker_threads'
import { deferred } from '../../../engine/base/deferred.ts'
import { describeError } from '../../../engine/base/errors.ts'
import { nextTick, setTimeout } from '../../../engine/base/real-timers.ts'
import { startThread } from '../../../engine/base/supervised-thread.ts'
import { storeThreadOptions } from '../../../workers/threads/thread-script.ts'
import type { HandshakeRules } from '../../remoting/tls/handshakes.ts'
import type { Transport } from '../../remoting/transport.ts'
import {
  ChannelReader,
  ChannelRecord,
  ChannelWriter,
  createChannel,
  type RecordSink,
} from './channel.ts'
import { type Adoption, type Command, Report, type ThreadSetup, type TlsStart } from './records.ts'
import { type Commander, ThreadSocket } from './thread-socket.ts'

const SCRIPT = new URL('./network-worker.js', import.meta.url)
/** Commands that found the channel full are offered again after this time. */
const RETRY_MS = 1

export class NetworkThread implements Commander, RecordSink<Report> {
  readonly record = new ChannelRecord<Command>()
  /** Whether it has got as far as to report anything. */
  hasStarted = false
  readonly onMore: () => void
  readonly #worker: Worker
  readonly #commands: ChannelWriter<Command>
  /** The limits of unsent output bound them. */
  readonly #waiting: ChannelRecord<Command>[] = []
  /** Ids are never reused, so a late command cannot reach another client. */
  readonly #sockets = new Map<number, ThreadSocket>()
  readonly #postedRules = new Map<TlsStart['protocol'], HandshakeRules>()
  readonly #loaded = deferred<void>()
  #lastId = 0
  /** Active time that was taken, or was a wait. */
  #countedMs = 0
  #isPublishing = false
  #hasExited = false

  /**
   * @param onExit is called before its sockets are closed
   * @throws when the process may not start a thread
   */
  constructor(name: string, transport: Transport, onExit: (reason: string) => void) {
    const setup: ThreadSetup = { name, commands: createChannel(), reports: createChannel() }
    const options = { ...storeThreadOptions(name), workerData: setup }
    const worker = startThread(SCRIPT, options, (failure) => {
      this.#hasExited = true
      this.#loaded.resolve()
      onExit(describeError(failure ?? 'exit code 0'))
      for (const socket of this.#sockets.values()) socket.onClosed('its network thread has exited')
      this.#sockets.clear()
    })
    const reports = new ChannelReader(setup.reports, this)
    this.#worker = worker
    this.#commands = new ChannelWriter(setup.commands, () => worker.postMessage(null))
    worker.once('message', () => {
      this.hasStarted = true
      this.#loaded.resolve()
    })
    this.onMore = () => transport.addSource(reports)
    worker.on('message', this.onMore)
  }

  get socketCount(): number {
    return this.#sockets.size
  }

  /** Time in which it has worked since the last call. A wait for the event loop does not count. */
  takeBusyMs(): number {
    const { active } = this.#worker.performance.eventLoopUtilization()
    const busyMs = Math.max(0, active - this.#countedMs)
    this.#countedMs += busyMs
    return busyMs
  }

  /** @param rules undefined for a plain socket */
  adopt(accepted: Socket, firstBytes: Buffer, rules: HandshakeRules | undefined): ThreadSocket {
    this.#lastId += 1
    const id = this.#lastId
    const socket = new ThreadSocket(id, accepted, rules !== undefined, this)
    this.#sockets.set(id, socket)
    if (rules === undefined) socket.push(Buffer.from(firstBytes))
    const tls = rules && this.#tlsStart(firstBytes, rules)
    this.#worker.postMessage({ id, descriptor: socket.descriptor, tls } satisfies Adoption)
    return socket
  }

  command(record: ChannelRecord<Command>): void {
    if (this.#waiting.length > 0 || !this.#commands.write(record)) this.#waiting.push(record.copy())
    if (this.#isPublishing) return
    this.#isPublishing = true
    nextTick(this.#publish)
  }

  onRecord(report: ChannelRecord<Report>): void {
    const socket = this.#sockets.get(report.id)
    if (report.kind === Report.CLOSED) this.#sockets.delete(report.id)
    else if (report.kind === Report.WAITED) this.#countedMs += report.count
    socket?.onReport(report)
  }

  /** To terminate a thread that is loading its code can abort the process. */
  async close(): Promise<void> {
    await this.#loaded.promise
    await this.#worker.terminate()
  }

  readonly #publish = (): void => {
    const waiting = this.#waiting
    let count = 0
    while (count < waiting.length && this.#commands.write(waiting[count]!)) count += 1
    if (count > 0) waiting.splice(0, count)
    this.#commands.publish()
    this.#isPublishing = waiting.length > 0 && !this.#hasExited
    if (this.#isPublishing) setTimeout(this.#publish, RETRY_MS)
  }

  #tlsStart(firstBytes: Buffer, rules: HandshakeRules): TlsStart {
    const { protocol } = rules
    const isKnown = this.#postedRules.get(protocol) === rules
    this.#postedRules.set(protocol, rules)
    // A message would carry all memory of which a Buffer is a part.
    return { firstBytes: new Uint8Array(firstBytes), protocol, rules: isKnown ? undefined : rules }
  }
}
