import type { MessageFilter } from '../../../workers/store/store.ts'
import { checkEnabled, isTagType, propertyFilter, tagFilter } from './filter-expression.ts'

/** Number of filters that are cached: a few for each group. */
const FILTERS_KEPT_MAX = 1000
/** Their expressions together have at most this length. */
const FILTER_CHARACTERS_KEPT_MAX = 1_000_000

/** Compiles and caches the filters of requests that bring their own expression. */
export class ExpressionFilters {
  /** By type, and then by expression: a joined key would be hashed for each request. */
  readonly #filters = new Map<string, Map<string, MessageFilter | undefined>>()
  #count = 0
  #characters = 0

  /**
   * @returns undefined for an expression that matches every message
   * @throws {BrokerError} SUBSCRIPTION_PARSE_FAILED; see also {@link checkEnabled}
   */
  get(type: string, expression: string, enablePropertyFilter: boolean): MessageFilter | undefined {
    checkEnabled(type, enablePropertyFilter)
    const known = this.#filters.get(type)
    if (known?.has(expression) === true) return known.get(expression)
    const filter = isTagType(type) ? tagFilter(expression) : propertyFilter(type, expression)
    const characters = type.length + expression.length
    const isFull = this.#characters + characters > FILTER_CHARACTERS_KEPT_MAX
    if (isFull || this.#count >= FILTERS_KEPT_MAX) {
      this.#filters.clear()
      this.#count = 0
      this.#characters = 0
    }
    this.#count += 1
    this.#characters += characters
    this.#filters.set(type, (this.#filters.get(type) ?? new Map()).set(expression, filter))
    return filter
  }
}
