import { appendFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClientError } from '../../../../net/client/index.ts'
import { RemotingError } from '../../../../net/remoting/errors.ts'

/** The only time limit: a busy machine takes seconds for what takes a stalled group forever. */
const LIVENESS_MS = Number(process.env['AGENA_LIVENESS_SECONDS'] ?? 120) * 1_000
/** The limit in a run that has failed already. */
const FAILED_LIVENESS_MS = 5_000
const POLL_MS_MIN = 25
const POLL_MS_MAX = 400

/** A violation of a safety or liveness rule. */
export interface Finding {
  readonly rule: string
  readonly detail: string
  /** Number of steps that had begun. */
  readonly stepCount: number
}

/** Ends a run that cannot continue. A finding has the reason. */
export class Abort extends Error {}

/** A response with an error code. */
export class Rejection extends Error {}

/** The result of a request, or its error if it was rejected or got no response. */
export async function attempt<T>(request: () => Promise<T>): Promise<T | Error> {
  try {
    return await request()
  } catch (error) {
    const isOfRequest =
      error instanceof ClientError || error instanceof RemotingError || error instanceof Rejection
    if (isOfRequest) return error
    throw error
  }
}

/** Returns a result, or a text that says why there is none yet. */
type Poll<T> = () => Promise<T | string>

/** The findings of one run, and its trace. */
export class Findings {
  /** The first finding of each rule. */
  readonly all: Finding[] = []
  stepCount = 0
  readonly #tracePath: string
  #isClosed = false

  constructor(tracePath: string) {
    this.#tracePath = tracePath
  }

  /** Ends all waits that are still in progress. */
  close(): void {
    this.#isClosed = true
  }

  trace(line: string): void {
    if (this.#isClosed) return
    appendFileSync(this.#tracePath, `${new Date().toISOString()} ${line}\n`)
  }

  add(rule: string, detail: string): void {
    if (this.all.some((finding) => finding.rule === rule)) return
    this.trace(`VIOLATION ${rule}: ${detail}`)
    this.all.push({ rule, detail, stepCount: this.stepCount })
  }

  /** Polls until there is a result. Without one in time, adds a finding and returns undefined. */
  async eventually<T extends object | true>(rule: string, poll: Poll<T>): Promise<T | undefined> {
    const startMs = performance.now()
    while (!this.#isClosed) {
      const result = await attempt(poll)
      const waitedMs = performance.now() - startMs
      if (typeof result !== 'string' && !(result instanceof Error)) {
        if (waitedMs > 1_000) this.trace(`waited ${Math.round(waitedMs)} ms for ${rule}`)
        return result
      }
      if (waitedMs > (this.all.length === 0 ? LIVENESS_MS : FAILED_LIVENESS_MS)) {
        this.add(rule, `after ${Math.round(waitedMs / 1000)} s: ${String(result)}`)
        return undefined
      }
      await sleep(Math.min(POLL_MS_MAX, POLL_MS_MIN + waitedMs / 4))
    }
    return undefined
  }

  /** As {@link eventually}, for a result that the run needs. @throws {Abort} */
  async insist<T extends object | true>(rule: string, poll: Poll<T>): Promise<T> {
    const result = await this.eventually(rule, poll)
    if (result === undefined) throw new Abort()
    return result
  }
}
