import { ratioOf, type Spread, spreadOf } from '../net/cli/bench/statistics.ts'

/**
 * A ratio as the manual shows it: the quotient of the two medians, which the reader sees beside it,
 * with the lowest and highest ratio within a round.
 */
export function pageRatio(...sides: Parameters<typeof ratioOf>): Spread | undefined {
  const rounds = ratioOf(...sides)
  const [one, other] = sides.map((side) => spreadOf(side.filter((value) => value !== undefined)))
  return rounds && { ...rounds, median: one!.median / other!.median }
}
