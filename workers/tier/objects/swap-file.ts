/**
 * Compare-and-swap of a file between processes and hosts. It has no lock that a killed writer could
 * leave behind, and no lease that a paused one could outlive. A writer
 *
 * 1. creates its draft,
 * 2. removes all other drafts of the file,
 * 3. checks the condition,
 * 4. renames its draft, which fails if that was removed.
 *
 * Of two writers, the later one in step 1 either removes the other's draft in step 2, or sees its
 * result in step 3. If both lose their drafts, they start again after a random pause.
 */
import { basename, dirname, join } from 'node:path'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { sleep } from '../../../engine/base/real-timers.ts'
import { DraftFile, finalNameOf } from './draft-file.ts'
import { namesIn, removeFile } from './folder-files.ts'

const ATTEMPTS_MAX = 12

/** @returns false when the condition does not hold */
export async function swapFile(
  path: string,
  bytes: Buffer,
  holds: () => Promise<boolean>,
): Promise<boolean> {
  // The early check keeps an outdated writer from disturbing the current one.
  for (let attempt = 1; await holds(); attempt += 1) {
    const draft = await DraftFile.create(path)
    try {
      await draft.append(bytes)
      await draft.seal()
      await removeRivals(path, draft)
      if (!(await holds())) return false
      await draft.publish()
      return true
    } catch (error) {
      // NFS reports ESTALE for an open file that another host has removed.
      const isRemoved = /^(ENOENT|ESTALE)$/.test(systemErrorCode(error) ?? '')
      if (!isRemoved || attempt === ATTEMPTS_MAX) throw error
    } finally {
      await draft.discard()
    }
    await sleep(Math.random() * 2 ** attempt)
  }
  return false
}

async function removeRivals(path: string, own: DraftFile): Promise<void> {
  for (const name of await namesIn(dirname(path))) {
    const isRival = finalNameOf(name) === basename(path) && name !== basename(own.path)
    if (isRival) await removeFile(join(dirname(path), name))
  }
}
