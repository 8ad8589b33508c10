import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { UpdateConsumerOffsetRequestHeader } from '../../protocol/consumer-offset.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { Capability } from '../base/capability.ts'
import type { PolledMaster } from '../base/table.ts'
import { type ConsumerOffsets, topicAndGroup } from './consumer-offsets.ts'

/** Requests to the master that are in flight at a time. */
const IN_FLIGHT_MAX = 64

export interface SlaveCommitsParts {
  readonly offsets: ConsumerOffsets
  readonly master: Pick<PolledMaster, 'ask'>
  readonly logger: Logger
}

interface Commit {
  readonly key: string
  readonly queueId: number
  readonly offset: number
}

/**
 * Passes offsets that consumers commit to a slave on to its master. They commit there while the
 * master is away, and until their next look at the routes.
 */
export class SlaveCommits implements Capability {
  readonly #parts: SlaveCommitsParts
  /** By queue id and key. */
  readonly #commits = new Map<string, Commit>()
  #isSending = false

  constructor(parts: SlaveCommitsParts) {
    this.#parts = parts
    parts.offsets.onCommit = (key, queueId, offset) => {
      this.#commits.set(`${queueId} ${key}`, { key, queueId, offset })
    }
  }

  onTopicChange(topic: string, isDeleted: boolean): void {
    if (!isDeleted) return
    for (const [name, { key }] of this.#commits) {
      if (topicAndGroup(key)[0] === topic) this.#commits.delete(name)
    }
  }

  onTablesCopied(): void {
    if (this.#commits.size === 0 || this.#isSending) return
    this.#isSending = true
    void this.#send().finally(() => {
      this.#isSending = false
    })
  }

  /** After a promotion, they count here. */
  close(): void {
    const { offsets } = this.#parts
    offsets.onCommit = undefined
    for (const { key, queueId, offset } of this.#commits.values()) {
      const offsetTable = new Map([[key, new Map([[queueId, offset]])]])
      if (this.#isAhead({ key, queueId, offset })) offsets.advance({ offsetTable })
    }
    this.#commits.clear()
  }

  async #send(): Promise<void> {
    const { offsets, logger } = this.#parts
    // The table has the master's offsets only when its own changes are overwritten.
    const own = offsets.journal.changesSince(offsets.journal.adoptedVersion)
    if (own === undefined) return
    const ownKeys = new Set(own)
    const due = [...this.#commits].filter(([, { key }]) => !ownKeys.has(key))
    for (const [name] of due) this.#commits.delete(name)
    const ahead = due.map(([, commit]) => commit).filter((commit) => this.#isAhead(commit))
    for (let at = 0; at < ahead.length; at += IN_FLIGHT_MAX) {
      const batch = ahead.slice(at, at + IN_FLIGHT_MAX)
      for (const result of await Promise.allSettled(batch.map((one) => this.#forward(one)))) {
        if (result.status === 'fulfilled') continue
        logger.warn(
          `cannot forward a committed offset to the master: ${describeError(result.reason)}`,
        )
      }
    }
  }

  #isAhead({ key, queueId, offset }: Commit): boolean {
    const { offsets } = this.#parts
    const [topic, group] = topicAndGroup(key)
    // Its consumer commits again.
    if (!offsets.isReady(topic)) return false
    return offset > offsets.get(group, topic, queueId) && !offsets.isReset(group, topic, queueId)
  }

  #forward({ key, queueId, offset: commitOffset }: Commit): Promise<unknown> {
    const [topic, consumerGroup] = topicAndGroup(key)
    const header = { consumerGroup, topic, queueId, commitOffset }
    const extFields = encodeHeaderFields(UpdateConsumerOffsetRequestHeader, header)
    return this.#parts.master.ask(createRequest(RequestCode.UPDATE_CONSUMER_OFFSET, { extFields }))
  }
}
