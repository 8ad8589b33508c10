import { clearInterval, setInterval } from '../../engine/base/real-timers.ts'

const TERMINAL_MS = 500
/** Interval in a file or a pipe, where each update is a new line. */
const LINES_MS = 10_000
const CLEAR_LINE = '\r\u001b[K'
const BAR_WIDTH = 30
const PERCENT = 100

/** @param share from 0 to 1 */
export function progressBar(share: number): string {
  const bar = '█'.repeat(Math.floor(share * BAR_WIDTH)).padEnd(BAR_WIDTH, '░')
  return `${bar} ${Math.floor(share * PERCENT)} %`
}

/**
 * Shows the progress of a long task repeatedly.
 * @param isShared another command may have a bar in the terminal's last line, so lines go above it
 * @returns a function that ends it
 */
export function showProgress(
  stream: NodeJS.WriteStream,
  text: () => string,
  isShared = false,
): () => void {
  const isTerminal = stream.isTTY
  const isInPlace = isTerminal && !isShared
  const show = (): void =>
    void stream.write((isTerminal ? CLEAR_LINE : '') + text() + (isInPlace ? '' : '\n'))
  const timer = setInterval(show, isInPlace ? TERMINAL_MS : LINES_MS).unref()
  return () => {
    clearInterval(timer)
    if (isTerminal) stream.write(CLEAR_LINE)
  }
}
