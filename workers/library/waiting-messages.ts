/** Keeps the messages that wait for a broker in its store, see engine/store/needed-records.ts. */
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { listQueueIds } from '../../engine/file/folder-entries.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { withStoreCode } from '../../engine/file/system-failure.ts'
import { messagesIn } from '../../engine/format/stored-message.ts'
import { loadNeeded, WAITING_TOPICS } from '../../engine/store/needed-records.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'

interface Waiting {
  readonly topic: string
  readonly physicalOffset: number
}

/** Keeps the log from the oldest such message on. It is sought when the first segment is due. */
export function keepWaitingMessages(store: ThreadedStore, logger: Logger): void {
  // Every broker has tables.
  if (!nodeFileSystem().exists(store.layout.config)) return
  let found: { readonly oldest: Waiting | undefined } | undefined
  let isSeeking = false
  let warning = ''
  const refuse = (error: StoreError): void => {
    if (error.code !== warning && store.status === 'open') {
      logger.warn(`the oldest segment is kept: ${describeError(error)}`)
    }
    warning = error.code
    store.retention.failTrims(error)
  }
  const seek = async (): Promise<void> => {
    isSeeking = true
    try {
      found = { oldest: await findOldest(store) }
    } catch (cause) {
      const error = withStoreCode(cause, 'find the waiting messages in', store.layout.root)
      refuse(
        error instanceof StoreError
          ? error
          : new StoreError('STORE_IO_FAILED', describeError(error), { cause }),
      )
    }
    isSeeking = false
  }
  // Scheduled messages are among them, which have to stay on the local disk.
  store.holds.add('timers', {
    holds: ({ endOffset }) => {
      if (found === undefined) {
        if (!isSeeking) void seek()
        return true
      }
      const { oldest } = found
      if (oldest === undefined || oldest.physicalOffset >= endOffset) return false
      const error = neededError(oldest)
      refuse(error)
      return error.message
    },
  })
}

async function findOldest(store: ThreadedStore): Promise<Waiting | undefined> {
  const files = nodeFileSystem()
  const neededFrom = loadNeeded(files, store.layout)
  let oldest: Waiting | undefined
  for (const topic of WAITING_TOPICS) {
    const built = listQueueIds(files, store.layout.consumeQueue, topic)
    const known = store.tails.filter((tail) => tail.topic === topic).map(({ queueId }) => queueId)
    for (const queueId of new Set([...built, ...known])) {
      const { lastRecordEnd, nextQueueOffset } = store.tail(topic, queueId)
      await store.progress.whenBuiltSoon(lastRecordEnd)
      const queueOffset = Math.max(neededFrom(topic, queueId), store.minQueueOffset(topic, queueId))
      if (queueOffset >= nextQueueOffset) continue
      const { records } = await store.read(topic, queueId, { queueOffset, messageCountMax: 1 })
      for (const { physicalOffset } of messagesIn(records)) {
        if (physicalOffset < (oldest?.physicalOffset ?? Infinity))
          oldest = { topic, physicalOffset }
      }
    }
  }
  return oldest
}

function neededError({ topic, physicalOffset }: Waiting): StoreError {
  const fact = `a broker may still need the message of ${topic} at ${physicalOffset}`
  const advice = "run Agena's broker on the store until nothing waits, and stop it"
  return new StoreError('STORE_SEGMENT_NEEDED', `${fact}: ${advice}`)
}
