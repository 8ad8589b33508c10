import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

const run = promisify(execFile)
const OUTPUT_BYTES_MAX = 16 * 1024 * 1024
/** Longer than any run, including its preparation. */
const TIMEOUT_MS = 300_000

/** Runs a program and parses its standard output as JSON. */
export async function runForJson<T>(
  command: string,
  words: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<T> {
  const options = { maxBuffer: OUTPUT_BYTES_MAX, timeout: TIMEOUT_MS, encoding: 'utf8' as const }
  try {
    const { stdout } = await run(command, [...words], {
      ...options,
      env: { ...process.env, ...environment },
    })
    return JSON.parse(stdout) as T
  } catch (cause) {
    throw new Error(reasonOf(cause), { cause })
  }
}

/** The line with the reason in the output of a failed program. */
function reasonOf(error: unknown): string {
  const { stderr, message, killed } = error as Error & { stderr?: string; killed?: boolean }
  if (killed === true) return `not done in ${TIMEOUT_MS / 1000} s`
  const lines = (stderr ?? '').split('\n').filter((line) => line.trim() !== '')
  return lines.find((line) => /error|agena/i.test(line)) ?? lines.at(-1) ?? message
}
