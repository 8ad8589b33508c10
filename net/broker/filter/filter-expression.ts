/**
 * Compiles filter expressions for pulls, and explains why one is refused (FilterAPI, SqlFilter).
 */
import { tagsCodeOf } from '../../../engine/format/consume-queue-format.ts'
import { type MessageFilter, TagsFilter } from '../../../workers/store/store.ts'
import { FilterError } from '../../filter/filter-error.ts'
import { SqlFilter } from '../../filter/sql-filter.ts'
import {
  EXPRESSION_TYPE_SQL92,
  EXPRESSION_TYPE_TAG,
  type SubscriptionData,
} from '../../protocol/heartbeat.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from '../base/broker-error.ts'
import { PropertyFilter } from './property-filter.ts'

const ALL = '*'
const TAG_SEPARATOR = '||'
/** Longest part of an expression in an answer or in the log. */
const QUOTED_CHARACTERS_MAX = 200

/** Whether an expression type means tags, as an empty one does (Java: ExpressionType.isTagType). */
export function isTagType(expressionType: string): boolean {
  return expressionType === '' || expressionType === EXPRESSION_TYPE_TAG
}

/** The tags of an expression; none for one that matches every message. */
export function tagsIn(expression: string): string[] {
  if (expression === ALL) return []
  const tags = expression.split(TAG_SEPARATOR).map((tag) => tag.trim())
  return tags.filter((tag) => tag !== '')
}

/** The filter for an expression of tags; undefined matches every message. */
export function tagFilter(expression: string): MessageFilter | undefined {
  if (expression === '' || expression === ALL) return undefined
  const codes = tagsIn(expression).map(tagsCodeOf)
  if (codes.length > 0) return new TagsFilter(codes)
  throw parseFailed(`${expression} names no tag`)
}

/** The filter for the tags of a heartbeat's subscription; undefined matches every message. */
export function tagFilterOf(subscription: SubscriptionData): MessageFilter | undefined {
  return wantsAll(subscription) ? undefined : new TagsFilter(tagCodesOf(subscription))
}

export function wantsAll({
  classFilterMode,
  expressionType,
  subString,
}: SubscriptionData): boolean {
  return classFilterMode || (isTagType(expressionType) && (subString === ALL || subString === ''))
}

/** Not every client lists the codes of its tags, or computes them as Java does. */
export function tagCodesOf({ codeSet, subString }: SubscriptionData): number[] {
  return [...codeSet, ...tagsIn(subString).map(tagsCodeOf)]
}

/** A text that is equal for subscriptions to the same messages, such as `a||b` and `b || a`. */
export function filterKeyOf(subscription: SubscriptionData): string {
  if (wantsAll(subscription)) return ALL
  const { expressionType, subString } = subscription
  if (!isTagType(expressionType)) return `${expressionType} ${subString.trim()}`
  return JSON.stringify([...new Set(tagsIn(subString))].sort())
}

/**
 * Compiles an expression of another type than tags.
 * @throws {BrokerError} SUBSCRIPTION_PARSE_FAILED with the reason and its column
 */
export function compileExpression(expressionType: string, expression: string): SqlFilter {
  if (expressionType !== EXPRESSION_TYPE_SQL92) {
    const types = `${EXPRESSION_TYPE_TAG} and ${EXPRESSION_TYPE_SQL92}`
    throw parseFailed(`there is no type ${expressionType}, only ${types}`)
  }
  try {
    return new SqlFilter(expression)
  } catch (error) {
    if (!(error instanceof FilterError)) throw error
    throw parseFailed(`${error.message} of ${quoted(expression)}`)
  }
}

/** The filter for an expression of another type than tags, see {@link compileExpression}. */
export function propertyFilter(expressionType: string, expression: string): MessageFilter {
  return new PropertyFilter(compileExpression(expressionType, expression))
}

/**
 * Refuses other expressions than tags when the broker has them switched off.
 * @throws {BrokerError} SYSTEM_ERROR, as RocketMQ without `enablePropertyFilter`
 */
export function checkEnabled(expressionType: string, isEnabled: boolean): void {
  if (isEnabled || isTagType(expressionType)) return
  const remark = `${expressionType} filters are disabled`
  throw new BrokerError(ResponseCode.SYSTEM_ERROR, `${remark}: enablePropertyFilter is false`)
}

function parseFailed(why: string): BrokerError {
  const remark = `the filter expression is invalid: ${why}`
  return new BrokerError(ResponseCode.SUBSCRIPTION_PARSE_FAILED, remark)
}

export function quoted(expression: string): string {
  const isLong = expression.length > QUOTED_CHARACTERS_MAX
  return JSON.stringify(isLong ? `${expression.slice(0, QUOTED_CHARACTERS_MAX)}…` : expression)
}
