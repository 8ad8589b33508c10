import { closeSync, openSync, readFileSync } from 'node:fs'
import process from 'node:process'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { setTimeout } from '../../engine/base/real-timers.ts'

/** A shell may send SIGHUP before its terminal has closed, but not long before. */
const TERMINAL_CLOSES_MS = 1_000
/** Place of `tty_nr` in /proc/self/stat, counted from the state, which follows the name. */
const TERMINAL_FIELD = 4

/**
 * Tells apart what SIGHUP can mean to a server with a settings file: the file has changed, or the
 * server's terminal closes.
 */
export class HangUps {
  readonly #hadTerminal = hasTerminal()
  #reload: (() => Promise<void>) | undefined
  #isReloadWanted = false
  #reloads = Promise.resolve()

  /** The server runs. A signal during its start counts now. */
  begin(reload: () => Promise<void>): void {
    this.#reload = reload
    this.#reloadIfWanted()
  }

  /** Handles a signal. @param stop called if the terminal closes */
  receive(stop: () => void): void {
    const isClosed = () => this.#hadTerminal && !hasTerminal()
    // Windows has this signal only for a closed console.
    if (process.platform === 'win32' || isClosed()) return stop()
    if (this.#hadTerminal) setTimeout(() => isClosed() && stop(), TERMINAL_CLOSES_MS)
    this.#isReloadWanted = true
    this.#reloadIfWanted()
  }

  #reloadIfWanted(): void {
    if (this.#reload === undefined || !this.#isReloadWanted) return
    this.#isReloadWanted = false
    this.#reloads = this.#reloads.then(this.#reload)
  }
}

/** Whether the process belongs to a terminal, also when it reads and writes elsewhere. */
function hasTerminal(): boolean {
  try {
    if (process.platform !== 'linux') {
      closeSync(openSync('/dev/tty', 'r'))
      return true
    }
    const stat = readFileSync('/proc/self/stat', 'latin1')
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return fields[TERMINAL_FIELD] !== '0'
  } catch (error) {
    // There is none, or nobody can tell: then the signal is about the file.
    if (systemErrorCode(error) === undefined) throw error
    return false
  }
}
