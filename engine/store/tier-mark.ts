/**
 * What a store's folder says about its tier:
 *
 *   <root>/agena/tier.json        a copy of the manifest, for a start while the tier is away
 *   <root>/agena/tier-restoring   the folders of the log, until a restore is complete
 */
import { isAbsolute, join, resolve } from 'node:path'
import { StoreError } from '../base/errors.ts'
import type { FileSystem } from '../file/file-system.ts'
import type { StoreLayout } from '../file/store-layout.ts'

export function manifestCopyPath({ work }: StoreLayout): string {
  return join(work, 'tier.json')
}

export function restoringPath({ work }: StoreLayout): string {
  return join(work, 'tier-restoring')
}

/**
 * Without its tier, a store would move consumers past their history, and delete segments that were
 * never uploaded.
 * @throws {StoreError} `STORE_LOG_MISSING`, `STORE_OPTION_INVALID`
 */
export function assertTierFits(files: FileSystem, layout: StoreLayout, tier = ''): void {
  const isInside = (folder: string) => join(tier, '/').startsWith(join(resolve(folder), '/'))
  if (isAbsolute(tier) && [layout.root, ...layout.logFolders].some(isInside)) {
    const message = `the tier ${tier} is inside the store, and would be lost with it`
    throw new StoreError('STORE_OPTION_INVALID', message)
  }
  const copy = manifestCopyPath(layout)
  if (files.exists(restoringPath(layout))) {
    const message = `${layout.root} has an unfinished restore from a tier: repeat it`
    throw new StoreError('STORE_LOG_MISSING', message)
  }
  if (tier !== '' || !files.exists(copy)) return
  throw new StoreError(
    'STORE_LOG_MISSING',
    `the store in ${layout.root} keeps its history in a tier, but none is set. Nothing was ` +
      `changed. Set tier (--tier), or move ${copy} away to go on with the local messages alone`,
  )
}
