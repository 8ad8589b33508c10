import { performance } from '../../../engine/base/real-timers.ts'
import type { GroupMembers } from './group-members.ts'

interface Asked {
  readonly atMs: number
  readonly members: Promise<GroupMembers>
}

/** Consumers have better things to do than to answer each refresh of each open page. */
const GOOD_FOR_MS = 6_000

/** Answers of consumers, shared by all viewers for some seconds. */
export class MemberAnswers {
  readonly #asked = new Map<string, Asked>()

  /** @param ask is called when the last answers are old, or failed */
  of(group: string, ask: () => Promise<GroupMembers>): Promise<GroupMembers> {
    const atMs = performance.now()
    for (const [name, asked] of this.#asked) {
      if (atMs - asked.atMs > GOOD_FOR_MS) this.#asked.delete(name)
    }
    const known = this.#asked.get(group)
    if (known !== undefined) return known.members
    const members = ask()
    this.#asked.set(group, { atMs, members })
    members.catch(() => this.#asked.delete(group))
    return members
  }
}
