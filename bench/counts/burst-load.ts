import type { Socket } from 'node:net'
import { MIB } from '../../engine/base/units.ts'
import { closeLoadSocket, openLoadSocket } from '../../net/cli/load/load-socket.ts'
import { ResponseHeader } from '../../net/cli/load/response-header.ts'
import { FrameSplitter, type RawFrame } from '../../net/remoting/frame-splitter.ts'
import { type CountRow, requestsOf } from './count-row.ts'
import type { CountedBroker } from './counted-broker.ts'
import { RequestFrames } from './request-frames.ts'

const ANSWERS_MS_MAX = 10_000

/** Connections that write their requests together and then wait for all answers. */
export class BurstLoad implements Disposable {
  readonly #broker: CountedBroker
  readonly #frames: RequestFrames
  readonly #connections: Socket[] = []
  readonly #header = new ResponseHeader()
  readonly #fail = (error: Error): void => this.#onEnd(error)
  #missingCount = 0
  #onEnd: (error?: Error) => void = () => undefined

  constructor(broker: CountedBroker, brokerName: string) {
    this.#broker = broker
    this.#frames = new RequestFrames(brokerName)
  }

  /** Writes the requests of a row and resolves with the last answer. */
  async run(row: CountRow): Promise<void> {
    const frames = await this.#prepare(row)
    const answered = this.#whenAnswered(row)
    this.#write(frames)
    await answered
  }

  /**
   * Stops the broker while the requests are written, so that it finds all of them at once.
   * @param read called before the broker goes on
   * @returns the result of `read`, after the last answer
   */
  async runPaused<T>(row: CountRow, read: () => T): Promise<T> {
    const frames = await this.#prepare(row)
    const answered = this.#whenAnswered(row)
    this.#broker.pause()
    this.#write(frames)
    const result = read()
    this.#broker.resume()
    await answered
    return result
  }

  [Symbol.dispose](): void {
    for (const connection of this.#connections) closeLoadSocket(connection)
  }

  /** Builds the requests of each connection. */
  async #prepare({ request, connectionCount, inFlight }: CountRow): Promise<readonly Buffer[]> {
    while (this.#connections.length < connectionCount) {
      const splitter = new FrameSplitter({ onFrame: (frame) => this.#onAnswer(frame) }, MIB)
      const owner = { onBytes: splitter.feed.bind(splitter), onFailure: this.#fail }
      this.#connections.push(await openLoadSocket(this.#broker.address, owner))
    }
    return Array.from({ length: connectionCount }, () => this.#frames.take(request, inFlight))
  }

  #write(frames: readonly Buffer[]): void {
    for (const [index, own] of frames.entries()) this.#connections[index]!.write(own)
  }

  #whenAnswered(row: CountRow): Promise<void> {
    this.#missingCount = requestsOf(row) * (row.request === 'waiting-pull' ? 2 : 1)
    return new Promise((resolve, reject) => {
      const late = new Error(`the broker has not answered all of ${row.id} in time`)
      const timer = setTimeout(() => this.#onEnd(late), ANSWERS_MS_MAX)
      this.#onEnd = (error) => {
        clearTimeout(timer)
        if (error === undefined) resolve()
        else reject(error)
      }
    })
  }

  #onAnswer(frame: RawFrame): boolean {
    this.#header.read(frame)
    const { code, remark } = this.#header
    if (code !== 0) this.#fail(new Error(`the broker answers with code ${code}: ${remark}`))
    else if (--this.#missingCount === 0) this.#onEnd()
    return true
  }
}
