/** Keeps the library's positions in a store that another program writes, see kept-positions.ts. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { describeError, StoreError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { messagesIn, type StoredMessage } from '../../engine/format/stored-message.ts'
import { AppendOutcome } from '../../engine/log/append-outcome.ts'
import { POSITIONS_FILE } from '../../engine/store/saved-positions.ts'
import type { ThreadedStore } from '../store/threaded-store.ts'
import {
  type AppendDespiteLimits,
  foldPositions,
  POSITIONS_TOPIC,
  Positions,
} from './kept-positions.ts'

/**
 * From now on, retention carries the positions over before it deletes their segment. They are read
 * when the first segment is due. A store that copies another log cannot append, see below.
 */
export function keepPositions(store: ThreadedStore, logger: Logger): void {
  let isLoading = false
  let hasWarned = false
  const load = async (): Promise<void> => {
    isLoading = true
    try {
      const saved = await foldPositions(newestFirst(store), store.layout)
      new Positions(store, putInto(store), saved, logger)
      endHold()
    } catch (error) {
      // The store's errors may pass. Others mean that the records are not the library's.
      const mayPass = error instanceof StoreError
      const effect = mayPass ? 'the oldest segment is kept' : 'they expire like other messages'
      if (!(hasWarned && mayPass) && store.status === 'open') {
        logger.warn(
          `cannot read the log library's positions, so ${effect}: ${describeError(error)}`,
        )
      }
      hasWarned = true
      if (!mayPass) endHold()
    }
    isLoading = false
  }
  const endHold = store.holds.add('positions', {
    holds: () => {
      if (!hasPositions(store)) return false
      if (!isLoading) void load()
      return true
    },
  })
}

/**
 * For a store that copies another log: keeps the segment with the positions until their next whole
 * record is copied and flushed. RocketMQ never writes one, so the segment goes when the disk is
 * short of space, rather than stop the copying. The log's summary still has the positions then.
 * @returns a function that ends this
 */
export function keepCopiedPositions(store: ThreadedStore, logger: Logger): () => void {
  /** The result of reading the queue when it ended at `queueEnd`. */
  let known: { readonly queueEnd: number; readonly baseOffset: number | undefined } | undefined
  let isLoading = false
  let lastWarning = ''
  const warn = (text: string): void => {
    if (text !== lastWarning && store.status === 'open') logger.warn(text)
    lastWarning = text
  }
  const load = async (queueEnd: number): Promise<void> => {
    isLoading = true
    try {
      known = {
        queueEnd,
        baseOffset: (await foldPositions(newestFirst(store), store.layout)).baseOffset,
      }
    } catch (error) {
      warn(`cannot read the log library's positions: ${describeError(error)}`)
      if (!(error instanceof StoreError)) known = { queueEnd, baseOffset: undefined }
    }
    isLoading = false
  }
  const isNeeded = (endOffset: number): boolean => {
    const { nextQueueOffset } = store.tail(POSITIONS_TOPIC, 0)
    if (known?.queueEnd !== nextQueueOffset) {
      if (!isLoading) void load(nextQueueOffset)
      return true
    }
    const { baseOffset } = known
    if (baseOffset === undefined || baseOffset < store.log.segments.startOffset) return false
    if (baseOffset < store.flushedOffset) return baseOffset < endOffset
    store.wantFlush(store.log.writtenOffset)
    return true
  }
  return store.holds.add('positions', {
    holds: ({ endOffset }) => {
      if (!hasPositions(store) || !isNeeded(endOffset)) return false
      if (store.log.obstacle === undefined || (isLoading && lastWarning === '')) return true
      warn(
        `the disk needs free space: the library's positions stay only in agena/${POSITIONS_FILE}`,
      )
      return false
    },
  })
}

/** Creates no queue in the stores without positions. */
function hasPositions(store: ThreadedStore): boolean {
  const isKnown = store.tails.some(({ topic }) => topic === POSITIONS_TOPIC)
  return isKnown || existsSync(join(store.layout.consumeQueue, POSITIONS_TOPIC))
}

async function* newestFirst(store: ThreadedStore): AsyncGenerator<StoredMessage[]> {
  const { lastRecordEnd, nextQueueOffset } = store.tail(POSITIONS_TOPIC, 0)
  await store.progress.whenBuiltSoon(lastRecordEnd)
  const minOffset = store.minQueueOffset(POSITIONS_TOPIC, 0)
  for (let queueOffset = nextQueueOffset - 1; queueOffset >= minOffset; queueOffset -= 1) {
    const { records } = await store.read(POSITIONS_TOPIC, 0, { queueOffset, messageCountMax: 1 })
    // A read continues after a corrupt record.
    yield [...messagesIn(records)].filter((record) => record.queueOffset === queueOffset)
  }
}

function putInto({ log }: ThreadedStore): AppendDespiteLimits {
  return (source, tail) => {
    const outcome = log.appendDespiteShortage(source, tail)
    if (outcome === AppendOutcome.APPENDED) return true
    if (outcome === AppendOutcome.NOT_READY) return false
    if (outcome === AppendOutcome.MESSAGE_TOO_LARGE) {
      const message = `they take more than ${log.messageBytesMax} bytes (maxMessageSize)`
      throw new StoreError('STORE_MESSAGE_ILLEGAL', message)
    }
    throw log.obstacle ?? new StoreError('STORE_READ_ONLY', 'the store is read-only')
  }
}
