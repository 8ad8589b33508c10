/** The rate limits as they are saved in `agena/rate-limits.json`, and replicated. */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { decodeBody, encodeBody, list, object } from '../../protocol/json-shape.ts'
import {
  flawOfRateLimit,
  type RateLimit,
  RateLimitJson,
  type RateLimitName,
} from '../../protocol/rate-limit.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import { ConfigFile } from '../base/config-file.ts'
import { ConfigFileError } from '../base/config-file-error.ts'
import { keyedTable } from '../base/keyed-table.ts'
import { TableJournal } from '../base/table-journal.ts'

export const RATE_LIMIT_COUNT_MAX = 10_000

const SavedLimits = object({ limits: list(RateLimitJson) })

type Listener = (names: readonly RateLimitName[]) => void

export function keyOf({ direction, resource }: RateLimitName): string {
  return `${direction} ${resource}`
}

export class RateLimitTable {
  readonly keyed = keyedTable<RateLimit, { limits: RateLimit[] }>({
    file: 'agena/rate-limits.json',
    journal: new TableJournal(),
    keys: () => this.#limits.keys(),
    get: (key) => this.get(key),
    set: (key, limit) => (limit === undefined ? void this.remove(key) : this.put(limit)),
    save: () => this.#file.save(),
    replicas: {
      shape: SavedLimits,
      pack: (entries) => ({ limits: [...entries.values()] }),
      unpack: ({ limits }) => limits.map((limit) => [keyOf(limit), limit] as const),
    },
    shards: {
      format: (limit) => encodeBody(RateLimitJson, limit).toString(),
      parse: (text) => decodeBody(RateLimitJson, Buffer.from(text)),
    },
  })
  readonly #limits = new Map<string, RateLimit>()
  readonly #file: ConfigFile<{ limits: RateLimit[] }>
  readonly #listeners: Listener[] = []

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(workDirectory: string, logger: Logger) {
    const path = join(workDirectory, 'rate-limits.json')
    const content = () => ({ limits: this.all })
    this.#file = new ConfigFile({ path, shape: SavedLimits, content, isOptional: true, logger })
    for (const limit of this.#file.load()?.limits ?? []) {
      const flaw = this.#flawOf(limit)
      if (flaw !== undefined) {
        throw new ConfigFileError('BROKER_TABLE_UNREADABLE', `cannot read ${path}: ${flaw}`)
      }
      this.#limits.set(keyOf(limit), limit)
    }
  }

  get all(): RateLimit[] {
    return [...this.#limits.values()]
  }

  get(key: string): RateLimit | undefined {
    return this.#limits.get(key)
  }

  onChange(listener: Listener): void {
    this.#listeners.push(listener)
  }

  /** @throws {BrokerError} INVALID_PARAMETER */
  put(limit: RateLimit): void {
    const flaw = this.#flawOf(limit)
    if (flaw !== undefined) throw new BrokerError(ResponseCode.INVALID_PARAMETER, flaw)
    this.#limits.set(keyOf(limit), limit)
    this.#changed([limit])
  }

  /** @returns false when there is no such limit */
  remove(key: string): boolean {
    const limit = this.#limits.get(key)
    if (limit === undefined) return false
    this.#limits.delete(key)
    this.#changed([limit])
    return true
  }

  #flawOf(limit: RateLimit): string | undefined {
    const isFull = this.#limits.size >= RATE_LIMIT_COUNT_MAX && !this.#limits.has(keyOf(limit))
    return isFull ? `a broker has at most ${RATE_LIMIT_COUNT_MAX} limits` : flawOfRateLimit(limit)
  }

  #changed(names: readonly RateLimitName[]): void {
    this.#file.noteChange()
    for (const name of names) this.keyed.journal.note(keyOf(name))
    for (const listener of this.#listeners) listener(names)
  }
}
