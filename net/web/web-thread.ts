/** HTTP servers in a thread of their own, so that no request takes time from the event loop. */
import type { Worker } from 'node:worker_threads'
import { describeError } from '../../engine/base/errors.ts'
import type { Closable } from '../../engine/base/lifecycle.ts'
import { type Logger, silentLogger } from '../../engine/base/logger.ts'
import { clearTimeout, performance, setTimeout } from '../../engine/base/real-timers.ts'
import { hasRoomForThread, startThread } from '../../engine/base/supervised-thread.ts'
import { WebError } from './errors.ts'
import type { FromWebWorker, ThreadServerOptions, ToWebWorker } from './thread-messages.ts'

export type { ThreadServerOptions } from './thread-messages.ts'

const SCRIPT = new URL('./web-worker.js', import.meta.url)

/** A thread that dies is started again after this time, and after twice as long each time. */
const RESTART_MS_MIN = 1000
const RESTART_MS_MAX = 60_000
/** A thread that ran for so long had started well. */
const STEADY_MS = 60_000
/** The thread may use this much for its answers. Beyond it, only the thread ends. */
const MEMORY_MIB_MAX = 1024

/** A server in the thread. */
export interface ThreadServer extends Closable {
  /** The port that it listens on. */
  readonly port: number
}

interface OpenServer {
  /** With the port that it got. */
  options: ThreadServerOptions
  /** From its first listening until it is closed: a new thread opens it again. */
  isOpen: boolean
  readonly opened: PromiseWithResolvers<number>
  readonly closed: PromiseWithResolvers<void>
}

export class WebThread implements Closable {
  readonly #logger: Logger
  readonly #servers = new Map<number, OpenServer>()
  #worker: Worker | undefined
  #startedMs = 0
  #restartMs = RESTART_MS_MIN
  #restart: NodeJS.Timeout | undefined
  #serverCount = 0
  #isClosed = false

  constructor(logger: Logger = silentLogger) {
    this.#logger = logger
  }

  /**
   * Opens a server; resolves when it listens. The first one starts the thread.
   * @throws {WebError} `WEB_LISTEN_FAILED`, `WEB_THREAD_FAILED`, `WEB_CLOSED`
   */
  async serve(options: ThreadServerOptions): Promise<ThreadServer> {
    if (this.#isClosed) throw new WebError('WEB_CLOSED', 'the web server is closed')
    this.#serverCount += 1
    const id = this.#serverCount
    const server: OpenServer = {
      options,
      isOpen: false,
      opened: Promise.withResolvers(),
      closed: Promise.withResolvers(),
    }
    this.#servers.set(id, server)
    if (this.#worker === undefined && this.#restart === undefined) this.#start()
    else this.#post({ kind: 'open', id, options })
    const port = await server.opened.promise
    return { port, close: () => this.#closeServer(id) }
  }

  /** Ends the thread with all its servers. */
  async close(): Promise<void> {
    this.#isClosed = true
    clearTimeout(this.#restart)
    const worker = this.#worker
    this.#worker = undefined
    await worker?.terminate()
    for (const { opened, closed } of this.#servers.values()) {
      opened.reject(new WebError('WEB_CLOSED', 'the web server is closed'))
      closed.resolve()
    }
    this.#servers.clear()
  }

  #start(): void {
    this.#restart = undefined
    this.#startedMs = performance.now()
    if (!hasRoomForThread()) return this.#ended('there is no address space for it: raise ulimit -v')
    const limits = { name: 'web', resourceLimits: { maxOldGenerationSizeMb: MEMORY_MIB_MAX } }
    const worker: Worker = startThread(SCRIPT, limits, (failure) => {
      if (this.#worker === worker) this.#ended(failure ?? 'exit code 0')
    })
    // The broker decides when the process ends.
    worker.unref()
    worker.on('message', (message: FromWebWorker) => this.#receive(message))
    this.#worker = worker
    for (const [id, { options }] of this.#servers) this.#post({ kind: 'open', id, options })
  }

  #post(message: ToWebWorker): void {
    this.#worker?.postMessage(message)
  }

  #receive(message: FromWebWorker): void {
    if (message.kind === 'log') {
      this.#logger[message.level](message.message)
      return
    }
    const server = this.#servers.get(message.id)
    if (server === undefined) return
    if (message.kind === 'opened') {
      // After a restart, the server has to be where its clients look for it.
      server.options = { ...server.options, port: message.port, portTryCount: 0 }
      server.isOpen = true
      server.opened.resolve(message.port)
      return
    }
    this.#servers.delete(message.id)
    if (message.kind === 'closed') server.closed.resolve()
    else this.#fail(server, new WebError(message.code, message.message))
    if (message.kind !== 'refused' || this.#servers.size > 0) return
    // A thread never repeats an import that has failed, so the next server gets a new one.
    void this.#worker?.terminate()
    this.#worker = undefined
  }

  /** The caller of `serve` gets the first failure of a server, and the log a later one. */
  #fail(server: OpenServer, error: WebError): void {
    if (server.isOpen) this.#logger.error(error.message)
    server.opened.reject(error)
    server.closed.resolve()
  }

  /** Starts the thread again for the servers that it had. */
  #ended(cause: unknown): void {
    this.#worker = undefined
    const message = `the thread of the web server ended: ${describeError(cause)}`
    for (const [id, server] of this.#servers) {
      if (server.isOpen) continue
      this.#servers.delete(id)
      this.#fail(server, new WebError('WEB_THREAD_FAILED', message))
    }
    if (this.#servers.size === 0) return
    const wasSteady = performance.now() - this.#startedMs > STEADY_MS
    const waitMs = wasSteady ? RESTART_MS_MIN : this.#restartMs
    this.#restartMs = Math.min(waitMs * 2, RESTART_MS_MAX)
    this.#logger.error(`${message}; it starts again in ${waitMs} ms`)
    this.#restart = setTimeout(() => this.#start(), waitMs).unref()
  }

  async #closeServer(id: number): Promise<void> {
    const server = this.#servers.get(id)
    if (server === undefined) return
    if (this.#worker === undefined) this.#servers.delete(id)
    else {
      server.isOpen = false
      this.#post({ kind: 'close', id })
      await server.closed.promise
    }
  }
}
