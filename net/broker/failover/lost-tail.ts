/** Finds out whether a loss of power may have taken the end of a broker's log. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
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
  if (store.flush === 'sync' || !pathExists(storeLayout(storeDirectory).abort)) return false
  return !isSameBoot(storeDirectory)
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
