import { systemClock } from '../../../engine/base/real-timers.ts'
import type { PositionHistory, QueueMove } from '../action-answers.ts'

const CHANGES_MAX = 20

/** The positions that this console moved, so that the way back stays open. */
export class MovedPositions {
  readonly #changes = new Map<string, PositionHistory['changes']>()

  /** The newest first. */
  of(group: string): PositionHistory['changes'] {
    return this.#changes.get(group) ?? []
  }

  add(group: string, moves: readonly QueueMove[]): void {
    const changes = [{ atMs: systemClock(), moves }, ...this.of(group)]
    this.#changes.set(group, changes.slice(0, CHANGES_MAX))
  }
}
