import process from 'node:process'
import { describeError } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { EXIT_INTERRUPTED } from '../exit-codes.ts'
import { LoadError } from '../load/errors.ts'
import { ignoreOutputErrors, STOP_SIGNALS } from '../stop-signals.ts'

/** A signal within this time of the first is the same one. */
const DUPLICATE_MS = 500

/** The processes, files and topics of a run, which must be removed however it ends. */
export class Cleanup {
  /** Whether a stop signal has arrived. An action should then not wait for anything. */
  isInterrupted = false
  /** The error that ends the run. A signal during the cleanup after it does not replace it. */
  failure: Error | undefined
  readonly #actions: (() => Promise<void>)[] = []

  /** Runs `action` once: when the result is disposed, or else at the end of the run. */
  add(action: () => Promise<void> | void): AsyncDisposable {
    let done: Promise<void> | undefined
    const once = (): Promise<void> => {
      // A failure here must neither hide the run's own error nor stop the other actions.
      done ??= Promise.resolve()
        .then(action)
        .catch((error: unknown) => {
          process.stderr.write(`agena: cleanup failed: ${describeError(error)}\n`)
        })
      return done
    }
    this.#actions.push(once)
    return { [Symbol.asyncDispose]: once }
  }

  /** Runs the actions in reverse order, including those that are added meanwhile. */
  async run(): Promise<void> {
    while (this.#actions.length > 0) await this.#actions.pop()!()
  }
}

/**
 * Cleans up after `run`, or at a stop signal. A second Ctrl+C exits at once.
 * @throws {LoadError} `LOAD_INTERRUPTED`, or the error of `run`
 */
export async function withCleanup<T>(run: (cleanup: Cleanup) => Promise<T>): Promise<T> {
  const cleanup = new Cleanup()
  let repeatMs = 0
  ignoreOutputErrors()
  const interrupted = new Promise<never>((_, reject) => {
    const onSignal = (signal: NodeJS.Signals): void => {
      if (cleanup.isInterrupted) {
        // `npx` forwards the terminal's signal, so the first one can arrive twice.
        if (signal === 'SIGINT' && performance.now() > repeatMs) process.exit(EXIT_INTERRUPTED)
        return
      }
      cleanup.isInterrupted = true
      repeatMs = performance.now() + DUPLICATE_MS
      process.stderr.write(`\nagena: ${signal}, cleaning up\n`)
      reject(cleanup.failure ?? new LoadError('LOAD_INTERRUPTED', `interrupted by ${signal}`))
    }
    for (const signal of STOP_SIGNALS) process.on(signal, onSignal)
  })
  try {
    return await Promise.race([run(cleanup), interrupted])
  } finally {
    await cleanup.run()
  }
}
