/** A network thread. It reads, decrypts, scans, encrypts and writes, and decides nothing. */
import { Socket } from 'node:net'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { describeError } from '../../../engine/base/errors.ts'
import { performance, setImmediate } from '../../../engine/base/real-timers.ts'
import { duplicate, nameThread } from '../../../engine/file/posix.ts'
import { SharedOutput } from '../../remoting/shared-output.ts'
import { plainSocketOf, receiveThrough } from '../../remoting/socket-handle.ts'
import { Handshakes } from '../../remoting/tls/handshakes.ts'
import { BATCH_BYTES } from '../../remoting/transport.ts'
import { ChannelReader, ChannelRecord, ChannelWriter, PAYLOAD_BYTES_MAX } from './channel.ts'
import { FrameScans } from './frame-scans.ts'
import {
  type Adoption,
  type Command,
  Report,
  type ThreadMessage,
  type ThreadSetup,
  type TlsStart,
} from './records.ts'
import { ServedSocket, type SocketServer } from './served-socket.ts'
import { listenTo, wake } from './wake-pipe.ts'

class NetworkWorker implements SocketServer {
  readonly output = new SharedOutput()
  readonly record = new ChannelRecord<Report>()
  readonly scans = FrameScans.open()
  readonly #reports: ChannelWriter<Report>
  readonly #commands: ChannelReader<Command>
  readonly #batch = Buffer.allocUnsafeSlow(BATCH_BYTES)
  readonly #sockets = new Map<number, ServedSocket>()
  readonly #handshakes = new Map<TlsStart['protocol'], Handshakes>()
  readonly #byPlainSocket = new WeakMap<object, ServedSocket>()
  /** Every socket reads into this buffer. */
  readonly #buffer = this.scans?.readBuffer ?? Buffer.allocUnsafeSlow(PAYLOAD_BYTES_MAX)
  #isPublishing = false

  constructor(setup: ThreadSetup, port: MessagePort) {
    this.#reports = new ChannelWriter(setup.reports, () => wake(setup.reportPipe))
    this.#commands = new ChannelReader(setup.commands)
    port.on('message', (message: ThreadMessage) => {
      if ('keys' in message) this.scans?.updateKeys(message)
      else this.#adopt(message)
    })
    listenTo(setup.commandPipe, () => setImmediate(this.#execute))
    this.report(this.record.as(Report.STARTED, 0))
  }

  /** The reports of one turn are one batch. The event loop never waits, so this thread may. */
  report(record: ChannelRecord<Report>): void {
    const { kind } = record
    if (!this.#reports.write(record)) {
      const startMs = performance.now()
      do this.#reports.awaitRoom()
      while (!this.#reports.write(record))
      this.report(record.as(Report.WAITED, 0, performance.now() - startMs))
    }
    // If this thread died first, nobody would close that descriptor.
    if (kind === Report.RETURNED) this.#reports.publish()
    if (this.#isPublishing) return
    this.#isPublishing = true
    setImmediate(this.#publish)
  }

  onClosed(id: number, failure: string): void {
    this.#sockets.delete(id)
    const text = Buffer.from(failure)
    this.report(this.record.as(Report.CLOSED, id).carrying(text, 0, text.length))
  }

  /** The output of a socket is written when the commands for another one begin. */
  readonly #execute = (): void => {
    // The event loop can work on the input of this turn meanwhile.
    this.#reports.publish()
    this.output.isHeld = true
    const commands = this.#commands.read(this.#batch)
    let addressed: ServedSocket | undefined
    while (commands?.next() === true) {
      if (addressed?.id !== commands.id) {
        addressed?.flush()
        addressed = this.#sockets.get(commands.id)
      }
      addressed?.execute(commands)
    }
    this.output.flush()
    if (!this.#commands.sleep()) setImmediate(this.#execute)
  }

  readonly #publish = (): void => {
    this.#isPublishing = false
    this.#reports.publish()
  }

  #adopt({ id, descriptor, tls }: Adoption): void {
    const handshakes = tls && this.#handshakesFor(tls)
    let fd: number
    try {
      fd = duplicate(descriptor)
    } catch (error) {
      this.onClosed(id, describeError(error))
      return
    }
    const buffer = this.#buffer
    const callback = (length: number): boolean => {
      served.receive(buffer, length)
      return true
    }
    const socket = new Socket({ fd, onread: { buffer, callback } })
    const served: ServedSocket = new ServedSocket(id, socket, this)
    this.#sockets.set(id, served)
    this.#byPlainSocket.set(socket, served)
    this.report(this.record.as(Report.ADOPTED, id))
    if (tls === undefined) served.begin(socket)
    else handshakes?.begin(socket, tls.firstBytes)
  }

  #handshakesFor({ protocol, rules }: TlsStart): Handshakes {
    if (rules === undefined) return this.#handshakes.get(protocol)!
    const servedOf = (socket: Socket) => this.#byPlainSocket.get(plainSocketOf(socket))!
    const handshakes = new Handshakes(rules, {
      onSecure: (socket) => {
        servedOf(socket).begin(socket)
        receiveThrough(socket, servedOf(socket), this.#buffer)
      },
      onFailed: (socket, why) => servedOf(socket).noteFailure(why),
    })
    this.#handshakes.set(protocol, handshakes)
    return handshakes
  }
}

const setup = workerData as ThreadSetup
nameThread(setup.name)
new NetworkWorker(setup, parentPort!)
