import { AgenaError } from '../../engine/base/errors.ts'

/** Codes of {@link FilterError}. */
export type FilterErrorCode =
  /**
   * An SQL92 filter has an unknown or misplaced character, word or literal. Correct it at the
   * column that the message names.
   */
  | 'FILTER_SYNTAX'
  /** An operator of an SQL92 filter does not accept its operand. Use a value of the right type. */
  | 'FILTER_OPERAND'
  /** An SQL92 filter has more than 200 levels of nesting. Flatten it, for example with `IN`. */
  | 'FILTER_TOO_DEEP'

/** An invalid SQL92 expression (Java: MQFilterException). */
export class FilterError extends AgenaError<FilterErrorCode> {
  override readonly name = 'FilterError'
  /** Position of the first invalid character; line and column count from 1. */
  readonly line: number
  readonly column: number

  /** @param offset of that character in `expression` */
  constructor(code: FilterErrorCode, why: string, expression: string, offset: number) {
    const { line, column } = placeIn(expression, offset)
    super(code, `${why} at ${line === 1 ? '' : `line ${line}, `}column ${column}`)
    this.line = line
    this.column = column
  }
}

/** Line and column of an offset, from 1. A line ends with LF, CR or both. */
export function placeIn(text: string, offset: number): { line: number; column: number } {
  const lines = text.slice(0, offset).split(/\r\n|\n|\r/)
  return { line: lines.length, column: lines.at(-1)!.length + 1 }
}
