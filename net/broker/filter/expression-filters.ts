import type { MessageFilter } from '../../../engine/read/message-filter.ts'
import { checkEnabled, isTagType, propertyFilter, tagFilter } from './filter-expression.ts'

/** Number of filters that are cached: a few for each group. */
const FILTERS_KEPT_MAX = 1000
/** Their expressions together have at most this length. */
const FILTER_CHARACTERS_KEPT_MAX = 1_000_000

/** Compiles and caches the filters of requests that bring their own expression. */
export class ExpressionFilters {
  readonly #filters = new Map<string, MessageFilter | undefined>()
  #characters = 0

  /**
   * @returns undefined for an expression that matches every message
   * @throws {BrokerError} SUBSCRIPTION_PARSE_FAILED; see also {@link checkEnabled}
   */
  get(type: string, expression: string, enablePropertyFilter: boolean): MessageFilter | undefined {
    checkEnabled(type, enablePropertyFilter)
    const key = `${type}\n${expression}`
    if (this.#filters.has(key)) return this.#filters.get(key)
    const filter = isTagType(type) ? tagFilter(expression) : propertyFilter(type, expression)
    this.#characters += key.length
    if (this.#characters > FILTER_CHARACTERS_KEPT_MAX || this.#filters.size >= FILTERS_KEPT_MAX) {
      this.#filters.clear()
      this.#characters = key.length
    }
    this.#filters.set(key, filter)
    return filter
  }
}
