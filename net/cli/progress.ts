import { clearInterval, setInterval } from '../../engine/base/real-timers.ts'

const TERMINAL_MS = 500
/** Interval in a file or a pipe, where each update is a new line. */
const LINES_MS = 10_000
const CLEAR_LINE = '\r\u001b[K'

/** Shows the progress of a long task repeatedly. @returns a function that ends it */
export function showProgress(stream: NodeJS.WriteStream, text: () => string): () => void {
  const isTerminal = stream.isTTY
  const show = (): void => void stream.write(isTerminal ? CLEAR_LINE + text() : `${text()}\n`)
  const timer = setInterval(show, isTerminal ? TERMINAL_MS : LINES_MS).unref()
  return () => {
    clearInterval(timer)
    if (isTerminal) stream.write(CLEAR_LINE)
  }
}
