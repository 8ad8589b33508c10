/**
 * Results of Apache RocketMQ, for tests in which it is only the control. With `--record` the tests
 * run it and save its results. With `--long` they run it and check the saved ones.
 */
import { deepStrictEqual } from 'node:assert'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'
import { isLong } from '../helpers/crash-lane.ts'

const FOLDER = join(packageRoot, 'test/fixtures/rocketmq-results')
const SOURCES = join(packageRoot, 'test/interop')
const LINE_LENGTH = 100
/** Imports, comments and white space. */
const NO_CODE = /^import [^']*'[^']*'$|^\s*(?:\/\/|\/?\*).*$|\s/gm

const isRecording = process.env['AGENA_RECORD'] === '1'
/** Whether Apache RocketMQ runs as the control. */
export const isControlLive = isRecording || isLong

interface Saved {
  /** Hash of the code that made the requests, and of RocketMQ's version. */
  readonly sources: string
  readonly results: Record<string, unknown>
}

export class Recording {
  readonly #name: string
  readonly #path: string
  readonly #sources: string
  readonly #results: Record<string, unknown> | undefined

  /**
   * @param name of the test file, without folder and ending
   * @param sources files in `test/interop` that decide what is requested
   */
  constructor(name: string, sources: readonly string[]) {
    this.#name = name
    this.#path = join(FOLDER, `${name}.json`)
    this.#sources = hashOf(['java/pom.xml', ...sources])
    const text = existsSync(this.#path) ? readFileSync(this.#path, 'utf8') : '{}'
    const saved = JSON.parse(text) as Partial<Saved>
    this.#results = saved.sources === this.#sources ? saved.results : undefined
    if (!isRecording) return
    this.#results ??= {}
    afterAll(() => this.#save())
  }

  /** RocketMQ's result of a request. `run` is called only if {@link isControlLive}. */
  async of(request: string, run: () => Promise<unknown>): Promise<unknown> {
    const results = this.#results
    if (results === undefined) throw this.#outdated('has not been recorded with the present code')
    if (isRecording) results[request] = await run()
    if (!Object.hasOwn(results, request)) throw this.#outdated(`has no result for ${request}`)
    if (isLong && !isRecording) deepStrictEqual(asJson(await run()), results[request])
    return results[request]
  }

  #outdated(problem: string): Error {
    const command = `npm run test:interop -- --record ${this.#name}`
    return new Error(`${this.#path} ${problem}. Renew it with: ${command}`)
  }

  #save(): void {
    const results = asJson(this.#results) as Saved['results']
    const saved: Saved = { sources: this.#sources, results }
    writeFileSync(this.#path, `${format(saved, '')}\n`)
  }
}

function hashOf(paths: readonly string[]): string {
  const hash = createHash('sha256')
  for (const path of paths) {
    hash.update(readFileSync(join(SOURCES, path), 'utf8').replace(NO_CODE, ''))
  }
  return hash.digest('hex').slice(0, 16)
}

/** The value as a recording has it. */
function asJson(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value), (_name, member) => sorted(member))
}

/** Java writes members in the order of hash tables, which differs between runs. */
function sorted(value: unknown): unknown {
  if (!isNested(value) || Array.isArray(value)) return value
  return Object.fromEntries(
    Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1)),
  )
}

/** JSON in which short values and lists of plain values take one line. */
function format(value: unknown, indent: string): string {
  const line = JSON.stringify(value)
  if (!isNested(value) || indent.length + line.length <= LINE_LENGTH) return line
  const inner = `${indent}  `
  const isList = Array.isArray(value)
  if (isList && !value.some(isNested)) return line
  const lines = Object.entries(value).map(([name, member]) => {
    return `${inner}${isList ? '' : `${JSON.stringify(name)}: `}${format(member, inner)}`
  })
  return `${line[0]}\n${lines.join(',\n')}\n${indent}${line.at(-1)}`
}

function isNested(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}
