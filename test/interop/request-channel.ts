/** Longer than the waits inside of any request. */
const RESPONSE_TIMEOUT_MS = 120_000
/** Excludes other lines that a program prints. */
const RESPONSE = /^\{"id":/

/** Process that reads and prints lines. */
export interface LineProcess {
  readonly exited: Promise<number | null>
  writeLine(line: string): void
  /** Calls `listener` with each new line. */
  onLine(listener: (line: string) => void): void
  /** The end of its logs. */
  logTail(): Promise<string>
}

type Response =
  | { readonly id: number; readonly ok: true; readonly result: unknown }
  | { readonly id: number; readonly ok: false; readonly error: string }

/** Sends requests to a process, which may respond in any order. */
export class RequestChannel {
  readonly #process: LineProcess
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>()
  #lastId = 0
  #end: Error | undefined

  constructor(process: LineProcess) {
    this.#process = process
    process.onLine((line) => this.#settle(line))
    void process.exited.then(async () => {
      this.#end = new Error('the process has ended')
      if (this.#pending.size === 0) return
      const error = new Error(`the process ended: ${await process.logTail()}`)
      for (const { reject } of this.#pending.values()) reject(error)
    })
  }

  /** Whether the process runs, and has responded to all requests. */
  get isIdle(): boolean {
    return this.#end === undefined && this.#pending.size === 0
  }

  /** Runs a tool of the process and returns its result. */
  async ask(tool: string, request: object & { readonly id?: never }): Promise<unknown> {
    if (this.#end !== undefined) throw this.#end
    this.#lastId += 1
    const id = this.#lastId
    const pending = Promise.withResolvers<unknown>()
    const timer = setTimeout(() => {
      pending.reject(new Error(`no response to ${tool} in ${RESPONSE_TIMEOUT_MS} ms`))
    }, RESPONSE_TIMEOUT_MS)
    this.#pending.set(id, pending)
    this.#process.writeLine(JSON.stringify({ ...request, id, do: tool }))
    try {
      return await pending.promise
    } finally {
      clearTimeout(timer)
      this.#pending.delete(id)
    }
  }

  #settle(line: string): void {
    if (!RESPONSE.test(line)) return
    const response = JSON.parse(line) as Response
    const pending = this.#pending.get(response.id)
    if (response.ok) pending?.resolve(response.result)
    else pending?.reject(new Error(`the other process failed: ${response.error}`))
  }
}
