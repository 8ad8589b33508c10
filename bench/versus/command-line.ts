import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { runTimes, type VersusOptions } from './options.ts'
import { withReleases } from './releases.ts'
import type { Row } from './row.ts'
import { chooseRows } from './rows.ts'

export const optionTexts = `
  --quick             few rows with short rounds
  --thorough          every row with five longer rounds: several hours
  --rows A,B          rows by id or start of the id: send, send-128, e2e-10k (see --thorough --list)
  --releases DIR,DIR  built checkouts of other releases, which join the rows of brokers
  --rounds N          measurements of each side in each row (3; thorough: 5)
  --duration MS       of a measurement (2000; thorough: 6000; quick: 1500)
  --warmup MS         before each measurement (700; thorough: 1500; quick: 300)
  --hold MS           for which a sustained rate has to hold (30000)
  --java-warmup MS    load on RocketMQ after its start (20000); the other warm-ups scale with it
  --java-heap SIZE    -Xmx of RocketMQ's broker (512m; its own default is 8g)
  --data DIR          a folder on the disk to measure (the temporary folder)
`

const runOptions = {
  quick: { type: 'boolean', default: false },
  thorough: { type: 'boolean', default: false },
  continue: { type: 'boolean', default: false },
  rows: { type: 'string', default: '' },
  releases: { type: 'string', default: '' },
  rounds: { type: 'string' },
  duration: { type: 'string' },
  warmup: { type: 'string' },
  hold: { type: 'string' },
  minutes: { type: 'string' },
  'java-warmup': { type: 'string' },
  'java-heap': { type: 'string', default: '512m' },
  data: { type: 'string', default: tmpdir() },
  list: { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
  markdown: { type: 'boolean', default: false },
  from: { type: 'string' },
  name: { type: 'string' },
} as const

export type VersusArguments = ReturnType<typeof parseVersusArguments>

/** @throws {TypeError} for an unknown option or row, or an invalid number */
export function parseVersusArguments(words: readonly string[], moreOptions = {}) {
  const { values } = parseArgs({ args: [...words], options: { ...runOptions, ...moreOptions } })
  const isQuick = values.quick
  const names = listOf(values.rows)
  const usualRun = values.thorough ? 'thorough' : 'usual'
  const run = isQuick ? 'quick' : usualRun
  const times = runTimes[run]
  const numbers = {
    rounds: numberOf('rounds', values.rounds, times.rounds),
    durationMs: numberOf('duration', values.duration, times.durationMs),
    warmupMs: numberOf('warmup', values.warmup, times.warmupMs),
    holdMs: numberOf('hold', values.hold, times.holdMs),
    javaWarmupMs: numberOf('java-warmup', values['java-warmup'], times.javaWarmupMs),
  }
  // A run of a few rows must not replace the results that the manual shows.
  const wholeName = names.length === 0 || values.continue ? 'versus' : 'rows'
  const javaHeap = values['java-heap']
  return {
    values,
    rows: withReleases(chooseRows(names, run), listOf(values.releases)),
    isList: values.list,
    isHelp: values.help,
    isMarkdown: values.markdown,
    /** Whether `--rows` has chosen them. */
    isNamed: names.length > 0,
    isContinued: values.continue,
    minutes: numberOf('minutes', values.minutes, 24 * 60),
    from: values.from,
    name: values.name ?? (isQuick ? 'quick' : wholeName),
    /** Creates the temporary folder. */
    open: (): VersusOptions => ({
      ...numbers,
      javaHeap,
      directory: ownFolder(values.data),
      log: (line) => process.stderr.write(`${clock()}  ${line}\n`),
    }),
  }
}

function listOf(text: string): string[] {
  return text.split(',').filter((word) => word !== '')
}

/** Creates a folder that is removed when the process ends. */
function ownFolder(parent: string): string {
  const folder = mkdtempSync(join(parent, 'agena-versus-'))
  // Processes that are killed at the same time may still write for a moment.
  const options = { recursive: true, force: true, maxRetries: 20 } as const
  process.on('exit', () => rmSync(folder, options))
  return folder
}

/** Minutes and seconds since the start of this process. */
function clock(): string {
  const seconds = Math.round(performance.now() / 1000)
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
}

export function numberOf(name: string, text: string | undefined, otherwise: number): number {
  if (text === undefined) return otherwise
  const number = Number(text)
  if (Number.isInteger(number) && number > 0) return number
  throw new TypeError(`--${name} ${text}: it must be a whole number above 0`)
}

/** The text that `--list` shows. */
export function formatRowList(rows: readonly Row[]): string {
  return rows.map(({ id, title, run }) => `${id.padEnd(24)} ${run.padEnd(9)} ${title}\n`).join('')
}
