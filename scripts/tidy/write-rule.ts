import type { ImportDeclaration } from 'oxc-parser'
import type { Finding, SourceFile } from './source-file.ts'

/** The code that works in the folder of a store. */
const STORE_CODE = /^(engine\/(?!base\/|file\/)|workers\/|net\/broker\/|net\/cli\/shards\/)/

const EXEMPT = [
  // These write a backup, a tier or a new store, which have no reserve.
  'net/cli/shards/shards-backup.ts',
  'workers/backup/',
  'workers/tier/objects/',
  'workers/tier/restore.ts',
  // These open files only to read them.
  'workers/read/load-pool.ts',
  'workers/read/segment-loader.ts',
  'workers/threads/task-thread.ts',
  // It syncs, renames and deletes for the engine, which adds the reserve and the error code.
  'workers/streams/stream-steps.ts',
  // It opens files only to sync them.
  'workers/jobs/pool-syncs.ts',
  // It writes to a pipe.
  'net/broker/network/wake-pipe.ts',
]

/** The exports of `node:fs` that change no file. */
const HARMLESS = /^(read|f?stat|exists|realpath|watch|close|fdatasync|constants)/

/** The files of a store are written with its reserve, and so never with Node's own calls. */
export function checkStoreWrites(file: SourceFile): Finding[] {
  const { path } = file
  if (!file.isCode || !STORE_CODE.test(path) || EXEMPT.some((one) => path.startsWith(one)))
    return []
  return file.syntax.program.body
    .filter((node) => node.type === 'ImportDeclaration')
    .flatMap((node) =>
      importedValues(node)
        .filter((name) => canWrite(name, node.source.value, path))
        .map((name) => file.findingAt(node.start, `${name} bypasses engine/file/store-writes.ts`)),
    )
}

function canWrite(name: string, source: string, importer: string): boolean {
  if (source.startsWith('node:fs')) return !HARMLESS.test(name)
  // The store's own threads choose their share of the reserve for each task.
  return name === 'replaceFile' || (name === 'nodeFileSystem' && importer.startsWith('net/broker/'))
}

function importedValues({ importKind, specifiers }: ImportDeclaration): string[] {
  if (importKind === 'type') return []
  return specifiers.flatMap((one) => {
    if (one.type !== 'ImportSpecifier') return '*'
    if (one.importKind === 'type') return []
    return one.imported.type === 'Identifier' ? one.imported.name : one.imported.value
  })
}
