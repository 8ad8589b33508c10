/**
 * Copies a store that may be in use. The copy is what a loss of power could leave, so its first
 * start recovers it in the usual way. That holds because each file is copied before those that it
 * refers to:
 *
 *   checkpoint, marks, tables  →  queues, index, timer wheel  →  timer log  →  deletions  →  log
 */
import { type BigIntStats, type Dirent, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { StoreError, systemErrorCode } from '../../engine/base/errors.ts'
import type { FileSystem } from '../../engine/file/file-system.ts'
import { isLitter } from '../../engine/file/folder-entries.ts'
import { type StoreLayout, storeLayout } from '../../engine/file/store-layout.ts'
import { loadDurableMark } from '../../engine/store/durable-mark.ts'
import { beginGeneration } from '../../engine/store/log-ownership.ts'
import { isTruncating, unfinishedTruncation } from '../../engine/store/log-truncation.ts'
import { loadIdentity } from '../../engine/store/store-identity.ts'
import { type BackupTarget, isSameFolder, statOf } from './backup-target.ts'
import { FileCopier, type FileKind } from './file-copier.ts'
import { type CopiedLog, copyLog, type LogWatcher } from './log-copy.ts'

/** Files of the running process, data that repairs have removed, and the units of streams. */
const LEFT_OUT = [
  /^(lock|abort|commitlog\/|lost\+found\/)$/,
  /^agena\/(durable|written|end\.json|log-folders\.json|reserve\/|(making|torn|cut|aside)-.*)$/,
  /^agena\/streams\/$/,
]
/** The steps before the log. The first one, `undefined`, is everything else. */
const STEPS = [
  undefined,
  /^((batch)?consumequeue(_ext)?|index)\//,
  /^timerwheel$/,
  /^timerlog\//,
  /^agena\/((deleted|queue-ends|clock-steps)\.json|stream-ends|positions)$/,
] as const
const APPENDED = /^((batch)?consumequeue|timerlog)\//

type Step = (typeof STEPS)[number]

export interface BackupWatcher extends LogWatcher {
  readonly throwIfStopped: () => void
}

/** @throws {StoreError} `STORE_GENERATION_CHANGED` when the log is cut meanwhile */
export function copyStore(
  files: FileSystem,
  source: StoreLayout,
  target: BackupTarget,
  watcher: BackupWatcher,
): CopiedLog {
  const generation = loadIdentity(files, source.work)?.generation
  const assertUncut = (): void => {
    if (isTruncating(files, source)) throw unfinishedTruncation(source)
    if (generation === undefined || generation === loadIdentity(files, source.work)?.generation)
      return
    const message = `the log of ${source.root} was cut during the backup: try again`
    throw new StoreError('STORE_GENERATION_CHANGED', message)
  }
  assertUncut()
  try {
    return copyFiles(files, source, target, watcher)
  } finally {
    // A cut also explains any failure.
    assertUncut()
  }
}

function copyFiles(
  files: FileSystem,
  source: StoreLayout,
  target: BackupTarget,
  watcher: BackupWatcher,
): CopiedLog {
  const copy = storeLayout(target.unfinished)
  const copier = new FileCopier(files, copy.root, watcher.throwIfStopped)
  const neededOffset = loadDurableMark(files, source)?.durableOffset ?? Infinity
  const skipped = [source.root, ...source.logFolders].map(statOf)
  for (const step of STEPS) {
    // Each step lists anew, because it needs the files that were created during the earlier ones.
    for (const name of namesIn({ root: source.root, target, step }, '', skipped)) {
      const [from, to] = [join(source.root, name), join(copy.root, name)]
      if (name.endsWith('/')) copier.makeFolder(to)
      else copier.copy(from, to, kindOf(name, step))
    }
  }
  const copied = copyLog({ files, source, copy, copier, neededOffset }, watcher)
  // The copy continues on its own, so its log and that of the source must never be exchanged.
  beginGeneration({ files, layout: copy })
  files.close(files.open(copy.abort, 'create'))
  copier.sync()
  return copied
}

function kindOf(name: string, step: Step): FileKind {
  if (step === undefined) return 'table'
  return APPENDED.test(name) ? 'appended' : 'scattered'
}

/**
 * Paths of a step's files and folders below the store's root. Those of folders end with a slash.
 * @param skipped the folders of the log, and those above, to which a link may lead back
 */
function* namesIn(
  walk: { readonly root: string; readonly target: BackupTarget; readonly step: Step },
  folder: string,
  skipped: readonly (BigIntStats | undefined)[],
): Generator<string> {
  for (const entry of entriesOf(join(walk.root, folder))) {
    const path = join(walk.root, folder, entry.name)
    const stats = entry.isFile() ? undefined : statOf(path)
    const isFolder = stats?.isDirectory() === true
    if (!isFolder && !(stats ?? entry).isFile()) continue
    const name = `${folder}${entry.name}${isFolder ? '/' : ''}`
    if (LEFT_OUT.some((pattern) => pattern.test(name))) continue
    if (skipped.some((other) => isSameFolder(other, stats))) continue
    const isOfStep = STEPS.find((step) => step?.test(name)) === walk.step
    if (isFolder) walk.target.assertOutside(stats)
    if (isOfStep) yield name
    if (isFolder && (isOfStep || name === 'agena/')) {
      yield* namesIn(walk, name, [...skipped, stats])
    }
  }
}

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch (error) {
    const code = systemErrorCode(error)
    // A topic was deleted meanwhile. Only root may read `lost+found`.
    if (code === 'ENOENT' || (code === 'EACCES' && isLitter(basename(folder)))) return []
    throw error
  }
}
