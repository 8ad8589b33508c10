/** Most groups of op messages that are told apart. */
const GROUPS_MAX = 4096

/**
 * Finds the first op message that a restart has to read: the first one that names a half message
 * from the oldest undecided one on.
 *
 * After many messages, neighbours form a group. The answer may then be too early, which only costs
 * a restart some time.
 */
export class OpProgress {
  /** Queue offset of the first op message of each group, and the latest half message it names. */
  #firsts: number[] = []
  #latestHalves: number[] = []
  /** Number of op messages in a full group, and in the last one. */
  #groupSize = 1
  #lastSize = 0

  /** An op message was appended that names half messages up to `latestHalf`. */
  note(opOffset: number, latestHalf: number): void {
    const last = this.#firsts.length - 1
    if (last >= 0 && this.#lastSize < this.#groupSize) {
      this.#lastSize += 1
      this.#latestHalves[last] = Math.max(this.#latestHalves[last]!, latestHalf)
      return
    }
    this.#lastSize = 1
    this.#firsts.push(opOffset)
    this.#latestHalves.push(latestHalf)
    if (this.#firsts.length > GROUPS_MAX) this.#joinNeighbours()
  }

  /** Op messages from an offset on were read after later ones. They form one group. */
  noteLate(opOffset: number, latestHalf: number): void {
    const at = this.#firsts.findLastIndex((first) => first < opOffset) + 1
    this.#firsts.splice(at, 0, opOffset)
    this.#latestHalves.splice(at, 0, latestHalf)
  }

  /** Forgets the op messages from an offset on, because the log took them back. */
  truncate(opEnd: number): void {
    while (this.#firsts.length > 0 && this.#firsts.at(-1)! >= opEnd) {
      this.#firsts.pop()
      this.#latestHalves.pop()
    }
  }

  /**
   * @param halfStart queue offset of the oldest undecided half message
   * @param opEnd queue offset of the next op message
   */
  firstNeeded(halfStart: number, opEnd: number): number {
    let passed = 0
    while (passed < this.#firsts.length && this.#latestHalves[passed]! < halfStart) passed += 1
    if (passed > 0) {
      this.#firsts = this.#firsts.slice(passed)
      this.#latestHalves = this.#latestHalves.slice(passed)
    }
    if (this.#firsts.length === 0) this.#groupSize = 1
    return this.#firsts[0] ?? opEnd
  }

  #joinNeighbours(): void {
    this.#groupSize *= 2
    this.#lastSize = this.#groupSize
    const latest = this.#latestHalves
    this.#latestHalves = latest
      .filter((_, index) => index % 2 === 0)
      .map((half, index) => Math.max(half, latest[index * 2 + 1] ?? 0))
    this.#firsts = this.#firsts.filter((_, index) => index % 2 === 0)
  }
}
