/** One HTTP request and its response. `fetch` would copy the bodies several times. */
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { toError } from '../../../engine/base/realms.ts'
import { KIB } from '../../../engine/base/units.ts'

/** Each finished write shows progress, and TLS needs an encrypted copy of only this much. */
const WRITE_BYTES = 256 * KIB

export type BodySink = (chunk: Buffer) => void

export interface Exchange {
  readonly body?: Buffer
  /** Takes the body of a successful response, or throws to reject it. */
  readonly receive?: (headers: IncomingHttpHeaders) => BodySink
}

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  /** Empty if a sink has taken it. */
  readonly body: Buffer
}

export class Silence extends Error {
  readonly durationMs: number

  constructor(durationMs: number) {
    super(`no response for ${durationMs} ms`)
    this.durationMs = durationMs
  }
}

export function isSuccess(status: number): boolean {
  return status >= 200 && status < 300
}

/** Uses neither the body nor the sink after it has settled. */
export function exchange(
  request: ClientRequest,
  { body = Buffer.alloc(0), receive }: Exchange,
  silenceMs: number,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => fail(new Silence(silenceMs)), silenceMs)
    let hasFailed = false

    function fail(error: unknown): void {
      hasFailed = true
      clearTimeout(timer)
      request.destroy()
      reject(toError(error))
    }

    function writeFrom(start: number): void {
      timer.refresh()
      const end = start + WRITE_BYTES
      if (end >= body.length) request.end(body.subarray(start))
      else request.write(body.subarray(start, end), () => request.destroyed || writeFrom(end))
    }

    function read(response: IncomingMessage): void {
      const { statusCode: status = 0, headers } = response
      const chunks: Buffer[] = []
      const sink = isSuccess(status) ? receive?.(headers) : undefined
      response.on('data', (chunk: Buffer) => {
        if (hasFailed) return
        timer.refresh()
        if (sink === undefined) chunks.push(chunk)
        else sink(chunk)
      })
      response.on('end', () => {
        clearTimeout(timer)
        // A server may reject a request without reading its body.
        if (!isSuccess(status) && !request.writableFinished) request.destroy()
        resolve({ status, headers, body: Buffer.concat(chunks) })
      })
    }

    request.on('error', fail).on('response', (response) => {
      try {
        read(response.on('error', fail))
      } catch (error) {
        fail(error)
      }
    })
    writeFrom(0)
  })
}
