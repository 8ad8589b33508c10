/** Finds out whether a broker's log may lack its end: after a loss of power, or on a replica. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { replaceStoreFile, storeDisk } from '../../../engine/file/store-writes.ts'
import { markLostEnd, unmarkLostEnd } from '../../../engine/store/lost-end-mark.ts'
import type { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import type { GroupView } from '../../controller/replica-rules.ts'
import type { Capability } from '../base/capability.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { bootId, volumeIdOf } from './cache-identity.ts'

type StorePlace = Pick<BrokerConfig, 'storeDirectory' | 'store'>

/** Whether acknowledged messages may be missing, because they were not flushed. */
export function mayLackMessages(config: StorePlace): boolean {
  return config.store.flush !== 'sync' && mayHaveLostPower(config)
}

/** Ask before the store opens. Consumers get unflushed messages, also with a synchronous flush. */
export function mayHaveLostPower(config: StorePlace): boolean {
  return pathExists(storeLayout(config.storeDirectory).abort) && !isSameCache(config)
}

/** A member that has caught up hears within this time that it is in the set. */
const JOINING_MS = 5_000

interface MarkParts {
  readonly store: Pick<ThreadedStore, 'layout' | 'log' | 'listen' | 'flushedOffset'>
  readonly logger: Logger
  readonly member?: { readonly view: GroupView } | undefined
}

/** Marks a store that has lost power. A member notes the cache when its controller knows of it. */
export async function noteStart(
  { store, logger, member }: MarkParts,
  config: StorePlace,
  hasLostPower: boolean,
): Promise<void> {
  if (hasLostPower) setLostEnd(config.storeDirectory, true, logger)
  store.listen({
    onReadOnly({ code }) {
      const isDiskFailure = code === 'STORE_IO_FAILED' || code === 'STORE_DISK_FULL'
      if (isDiskFailure && store.flushedOffset < store.log.writtenOffset)
        forgetCache(config, logger)
    },
  })
  if (member !== undefined) return
  try {
    await noteCache(config)
  } catch (error) {
    logger.warn(`the next crash will count as a power loss: ${describeError(error)}`)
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
  const files = storeDisk(layout.work)
  try {
    if (isLost) markLostEnd(files, layout)
    else unmarkLostEnd(files, layout)
  } catch (error) {
    logger.error(`cannot note whether the log has lost its end: ${describeError(error)}`)
  }
}

/**
 * Whether the page cache has all that was written since the last {@link noteCache}. An unknown
 * boot counts as a new one. An unknown volume does not, or every kill on it would be a loss.
 */
export function isSameCache(config: StorePlace): boolean {
  const [notedBoot, ...noted] = notedCache(config)?.split('\n') ?? []
  const [boot, ...volumes] = presentCache(config)
  const isRemounted = volumes.some((id, at) => id && noted[at] && id !== noted[at])
  return boot !== '' && boot === notedBoot && !isRemounted
}

/** The controller knows what {@link mayLackMessages} has said. */
export async function noteCache(config: StorePlace): Promise<void> {
  const text = presentCache(config).join('\n')
  if (text !== notedCache(config)) await replaceStoreFile(pathOf(config.storeDirectory), text)
}

/** The cache may drop the pages of a failed flush. A removal that is lost goes with the mount. */
function forgetCache({ storeDirectory }: StorePlace, logger: Logger): void {
  try {
    const path = pathOf(storeDirectory)
    if (pathExists(path)) storeDisk(storeLayout(storeDirectory).work).unlink(path)
  } catch (error) {
    logger.warn(`mount the volume again before the next start: ${describeError(error)}`)
  }
}

/** The boot, and the volume of each folder of the log. */
function presentCache({ storeDirectory, store }: StorePlace): (string | undefined)[] {
  return [bootId(), ...storeLayout(storeDirectory, store).logFolders.map(volumeIdOf)]
}

function notedCache({ storeDirectory }: StorePlace): string | undefined {
  const path = pathOf(storeDirectory)
  return pathExists(path) ? readFileSync(path, 'utf8') : undefined
}

function pathOf(storeDirectory: string): string {
  return join(storeLayout(storeDirectory).work, 'boot-id')
}
