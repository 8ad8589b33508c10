/**
 * The protections with which a store last ran, in `agena/guards.json`. Backups and tiers have the
 * file, so neither a lost setting nor a restore opens a guarded store.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { describeError } from '../../../engine/base/errors.ts'
import { parseJson } from '../../../engine/base/json-checks.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { STORE_FILES } from '../../../engine/file/store-files.ts'
import { replaceStoreFile } from '../../../engine/file/store-writes.ts'
import { BrokerOptionError } from '../options/broker-option-error.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { GUARDS } from '../options/guards.ts'

const FILE = 'agena/guards.json'
const REPORT = 'accessControl=report'

interface Saved {
  readonly guards: readonly string[]
  /**
   * Lines that were given beside these guards, such as `aclEnable=false` beside
   * `authenticationEnabled=true`. They show no wish to turn one off.
   */
  readonly offLines: readonly string[]
}

const UNGUARDED: Saved = { guards: [], offLines: [] }

export class GuardRecord {
  readonly #config: BrokerConfig
  readonly #path: string
  readonly #logger: Logger
  readonly #writes = new SerialTasks()
  /** Undefined if the file is corrupt. */
  #saved: Saved | undefined = UNGUARDED

  /** @param config the live settings */
  constructor(config: BrokerConfig, logger: Logger) {
    this.#config = config
    this.#path = join(config.storeDirectory, FILE)
    this.#logger = logger
  }

  /**
   * Reads the file. Call it after a restore, with the saved settings.
   * @throws {BrokerOptionError} `BROKER_UNPROTECTED` if a guard is off, and no setting says so
   */
  check(): void {
    const config = this.#config
    if (pathExists(this.#path)) {
      this.#saved = parseJson(readFileSync(this.#path), STORE_FILES[FILE].codec)
    }
    const isGuarded = guardsOf(config).length > 0
    const { guards, offLines } = this.#saved ?? {
      guards: isGuarded ? [] : ['authentication'],
      offLines: [],
    }
    const chosen = givenOffLines(config).filter((line) => !offLines.includes(line))
    for (const [name, { isOn, on, off }] of Object.entries(GUARDS)) {
      if (!guards.includes(name) || isOn(config) || off.some((line) => chosen.includes(line)))
        continue
      const before = this.#saved === undefined ? `may have had (${FILE} is corrupt)` : 'had'
      throw new BrokerOptionError(
        'BROKER_UNPROTECTED',
        `the store in ${config.storeDirectory} ${before} ${name}, but these settings lack it: ` +
          `set ${on}, or turn it off with ${off.find((line) => !offLines.includes(line))}`,
      )
    }
  }

  /** Saves the present guards. A failure is only logged: a full disk must not prevent a start. */
  save(): Promise<void> {
    return this.#writes.run(async () => {
      const config = this.#config
      const present = guardsOf(config)
      // A trial with `report` is no decision to stay open.
      const isPaused = (name: string) =>
        config.accessControl === 'report' && GUARDS[name]?.off.includes(REPORT) === true
      const paused = this.#saved?.guards.filter(isPaused) ?? []
      const guards = [...paused, ...present]
      const offLines = config.origins.offLines.filter((line) => line !== REPORT)
      const next = guards.length === 0 ? UNGUARDED : { guards, offLines }
      if (isDeepStrictEqual(next, this.#saved)) return
      const ended = this.#saved?.guards.filter((name) => !guards.includes(name)) ?? []
      if (ended.length > 0) this.#logger.warn(`the store no longer has ${ended.join(' and ')}`)
      try {
        await replaceStoreFile(this.#path, JSON.stringify(next))
        this.#saved = next
      } catch (error) {
        this.#logger.warn(`the store cannot remember its protections: ${describeError(error)}`)
      }
    })
  }

  /** Repeats a write that has failed. */
  close(): Promise<void> {
    return this.save()
  }
}

function guardsOf(config: BrokerConfig): string[] {
  return Object.keys(GUARDS).filter((name) => GUARDS[name]!.isOn(config))
}

/** A request or a reload may have changed `accessControl` since the start. */
function givenOffLines({ accessControl, origins }: BrokerConfig): string[] {
  const fixed = origins.offLines.filter((line) => line !== REPORT)
  return accessControl === 'report' ? [...fixed, REPORT] : fixed
}
