/** Collects the warnings of this process and of the product's, see `warnings-setup.ts`. */
import process from 'node:process'

/** The runner may load this file again for each test file, in the same process. */
const KEY = Symbol.for('agena.process-warnings')
/** Those of the log library are its reports to a program without a logger. */
const PRINTED = /^\(node:\d+\) (?!\[STORE_).*Warning: .*/gm

if (!(KEY in globalThis)) {
  const collected: string[] = []
  Reflect.set(globalThis, KEY, collected)
  process.on('warning', (warning) => collected.push(warning.stack ?? warning.message))
}
const warnings: string[] = Reflect.get(globalThis, KEY)

/** @param stderr of another process */
export function noteWarningsIn(stderr: string): void {
  warnings.push(...(stderr.match(PRINTED) ?? []))
}

/** @throws when there was a warning since the last call */
export function assertNoWarnings(): void {
  if (warnings.length > 0) throw new Error(`process warnings:\n${warnings.splice(0).join('\n')}`)
}
