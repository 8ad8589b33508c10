import type { Store } from '../../../workers/store/store.ts'
import type { Capability } from '../base/capability.ts'
import type { ReplicatedTable, Table } from '../base/table.ts'
import type { TopicDeletions } from '../topics/topic-deletions.ts'
import { type ConsumerOffsets, topicAndGroup } from './consumer-offsets.ts'

/** Entries whose queues a slave looks up in one round. Each may have to open files. */
const LOOK_UPS_PER_ROUND = 200

export interface ReplicatedOffsetsParts {
  readonly offsets: ConsumerOffsets
  readonly deletions: Pick<TopicDeletions, 'unfinished'>
  readonly store: Pick<Store, 'maxQueueOffset'>
}

/** Consumer offsets and their resets as tables, and their repair when the broker becomes master. */
export class ReplicatedOffsets implements Capability {
  readonly tables: readonly Table[]
  readonly #parts: ReplicatedOffsetsParts
  /** Entries whose queue ends the store has in memory. */
  readonly #lookedUp = new WeakSet<object>()

  constructor(parts: ReplicatedOffsetsParts) {
    this.#parts = parts
    this.tables = [parts.offsets, resetTable(parts.offsets)]
  }

  /** Looks up the queue ends ahead of a promotion, which compares all offsets with them. */
  onTablesCopied(): void {
    const { offsets, store } = this.#parts
    let left = LOOK_UPS_PER_ROUND
    for (const [key, queues] of offsets.entries) {
      if (this.#lookedUp.has(queues)) continue
      this.#lookedUp.add(queues)
      const [topic] = topicAndGroup(key)
      for (const queueId of queues.keys()) store.maxQueueOffset(topic, queueId)
      left -= 1
      if (left === 0) return
    }
  }

  onPromotion(): void {
    const { offsets, deletions } = this.#parts
    // Their removal is progress, which may not have arrived with the deletion.
    for (const topic of deletions.unfinished) offsets.removeOffsetsOf(topic)
    offsets.light.lead()
  }
}

/** A reset is saved together with the offsets: once a consumer knows of it, only they remain. */
function resetTable(offsets: ConsumerOffsets): ReplicatedTable {
  const { resets } = offsets
  let savedVersion = resets.journal.version
  return {
    kind: 'decisions',
    name: 'offset-resets',
    journal: resets.journal,
    snapshot: (keys) => resets.snapshot(keys),
    adopt: (snapshot, keys) => resets.adopt(snapshot, keys),
    // Such a master does not tell its resets, and this broker's own are outdated.
    poll: async () => resets.snapshot([]),
    async save() {
      const { version } = resets.journal
      if (version !== savedVersion && !(await offsets.save())) return false
      savedVersion = version
      return true
    },
  }
}
