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
import { ConfigFileError } from '../base/config-file-error.ts'
import { type KeyedTable, keyedTable, savedIn } from '../base/keyed-table.ts'
import { type MapFormat, SavedMap } from '../base/saved-map.ts'

export const RATE_LIMIT_COUNT_MAX = 10_000

interface SavedLimits {
  readonly limits: RateLimit[]
}

const FORMAT: MapFormat<RateLimit, SavedLimits> = {
  shape: object({ limits: list(RateLimitJson) }),
  pack: (entries) => ({ limits: [...entries.values()] }),
  unpack: ({ limits }) => limits.map((limit) => [keyOf(limit), limit] as const),
}

type Listener = (names: readonly RateLimitName[]) => void

export function keyOf({ direction, resource }: RateLimitName): string {
  return `${direction} ${resource}`
}

export class RateLimitTable {
  readonly keyed: KeyedTable
  readonly #limits: SavedMap<RateLimit, SavedLimits>
  readonly #listeners: Listener[] = []

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(workDirectory: string, logger: Logger) {
    const path = join(workDirectory, 'rate-limits.json')
    const unpack = ({ limits }: SavedLimits) => checkedLimits(limits, path)
    this.#limits = new SavedMap({ path, format: { ...FORMAT, unpack }, logger })
    this.keyed = keyedTable<RateLimit, SavedLimits>({
      file: 'agena/rate-limits.json',
      ...savedIn(this.#limits),
      set: (key, limit) => (limit === undefined ? void this.remove(key) : this.put(limit)),
      replicas: FORMAT,
      shards: {
        format: (limit) => encodeBody(RateLimitJson, limit).toString(),
        parse: (text) => decodeBody(RateLimitJson, Buffer.from(text)),
      },
    })
  }

  get all(): RateLimit[] {
    return [...this.#limits.byKey.values()]
  }

  get(key: string): RateLimit | undefined {
    return this.#limits.byKey.get(key)
  }

  onChange(listener: Listener): void {
    this.#listeners.push(listener)
  }

  /** @throws {BrokerError} INVALID_PARAMETER */
  put(limit: RateLimit): void {
    const flaw = flawOf(limit, this.#limits.byKey)
    if (flaw !== undefined) throw new BrokerError(ResponseCode.INVALID_PARAMETER, flaw)
    this.#set(limit, limit)
  }

  /** @returns false when there is no such limit */
  remove(key: string): boolean {
    const limit = this.get(key)
    if (limit === undefined) return false
    this.#set(limit, undefined)
    return true
  }

  #set(name: RateLimitName, limit: RateLimit | undefined): void {
    this.#limits.setEntry(keyOf(name), limit)
    for (const listener of this.#listeners) listener([name])
  }
}

/** The limits of a file by key. @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
function checkedLimits(limits: readonly RateLimit[], path: string): Map<string, RateLimit> {
  const table = new Map<string, RateLimit>()
  for (const limit of limits) {
    const flaw = flawOf(limit, table)
    if (flaw !== undefined) {
      throw new ConfigFileError('BROKER_TABLE_UNREADABLE', `cannot read ${path}: ${flaw}`)
    }
    table.set(keyOf(limit), limit)
  }
  return table
}

/** Why a limit cannot be put into the table; undefined when it can. */
function flawOf(limit: RateLimit, table: ReadonlyMap<string, RateLimit>): string | undefined {
  const isFull = table.size >= RATE_LIMIT_COUNT_MAX && !table.has(keyOf(limit))
  return isFull ? `a broker has at most ${RATE_LIMIT_COUNT_MAX} limits` : flawOfRateLimit(limit)
}
