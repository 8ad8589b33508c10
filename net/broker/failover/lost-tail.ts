/** Finds out whether a broker's log may lack its end: after a loss of power, or on a replica. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { withReserve } from '../../../engine/file/disk-reserve.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { markLostEnd, unmarkLostEnd } from '../../../engine/store/lost-end-mark.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { GroupView } from '../../controller/replica-rules.ts'
import type { Capability } from '../base/capability.ts'
import { replaceStoreFile } from '../base/replace-store-file.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

/** Changes with every start of the machine. Without it, every crash counts as such a start. */
const BOOT_ID_PATH = '/proc/sys/kernel/random/boot_id'

/**
 * Whether acknowledged messages may be missing: the machine has started again since, the broker did
 * not end in order, and it acknowledges messages before they are flushed.
 */
export function mayLackMessages({
  storeDirectory,
  store,
}: Pick<BrokerConfig, 'storeDirectory' | 'store'>): boolean {
  return store.flush !== 'sync' && mayHaveLostPower(storeDirectory)
}

/** Ask before the store opens. Consumers get unflushed messages, also with a synchronous flush. */
export function mayHaveLostPower(storeDirectory: string): boolean {
  return pathExists(storeLayout(storeDirectory).abort) && !isSameBoot(storeDirectory)
}

/** A member that has caught up hears within this time that it is in the set. */
const JOINING_MS = 5_000

interface MarkParts {
  readonly store: Pick<ThreadedStore, 'layout' | 'log'>
  readonly logger: Logger
  readonly member?: { readonly view: GroupView } | undefined
}

/** Marks a store that has lost power. A member notes the boot when its controller knows of it. */
export async function noteStart(parts: MarkParts, hasLostPower: boolean): Promise<void> {
  const storeDirectory = parts.store.layout.root
  if (hasLostPower) setLostEnd(storeDirectory, true, parts.logger)
  if (parts.member !== undefined || isSameBoot(storeDirectory)) return
  try {
    await noteBoot({ storeDirectory })
  } catch (error) {
    parts.logger.warn(`the next crash will count as a power loss: ${describeError(error)}`)
  }
}

/**
 * Keeps a slave's store marked while its master's consumers may be ahead of it. That is always,
 * except for a member that is in the in-sync set or about to join it. Whether a member has missed
 * messages while it was stopped is decided at its registration.
 */
export function laggingReplica({ member, store, logger }: MarkParts): Capability {
  let isMarked = false
  // It may be elected before it has heard that it is in the set.
  let joiningUntilMs = 0
  const mayLag = () => {
    if (member === undefined) return true
    // The set is empty until the controller has responded.
    const { set, self } = member.view
    return set.length > 0 && !set.includes(self) && performance.now() > joiningUntilMs
  }
  const mark = () => {
    if (isMarked || !mayLag() || store.log.writtenOffset === 0) return
    isMarked = true
    setLostEnd(store.layout.root, true, logger)
  }
  mark()
  return {
    everySecond: mark,
    close: mark,
    onTablesCopied: ({ logOffset }) => {
      if (member === undefined || store.log.writtenOffset < logOffset) return
      joiningUntilMs = performance.now() + JOINING_MS
      isMarked = false
      setLostEnd(store.layout.root, false, logger)
    },
  }
}

/** Only logs a failure: a broker on a full or failing disk still serves its consumers. */
export function setLostEnd(storeDirectory: string, isLost: boolean, logger: Logger): void {
  const layout = storeLayout(storeDirectory)
  const files = withReserve(nodeFileSystem(), layout.work, 'progress')
  try {
    if (isLost) markLostEnd(files, layout)
    else unmarkLostEnd(files, layout)
  } catch (error) {
    logger.error(`cannot note whether the log has lost its end: ${describeError(error)}`)
  }
}

/** Whether the machine has kept running since the last {@link noteBoot}. */
export function isSameBoot(storeDirectory: string): boolean {
  const path = pathOf(storeDirectory)
  return bootId() !== '' && pathExists(path) && readFileSync(path, 'utf8') === bootId()
}

/** The controller knows what {@link mayLackMessages} has said. */
export async function noteBoot({ storeDirectory }: Pick<BrokerConfig, 'storeDirectory'>) {
  await replaceStoreFile(pathOf(storeDirectory), bootId())
}

function bootId(): string {
  return pathExists(BOOT_ID_PATH) ? readFileSync(BOOT_ID_PATH, 'utf8').trim() : ''
}

function pathOf(storeDirectory: string): string {
  return join(storeLayout(storeDirectory).work, 'boot-id')
}
