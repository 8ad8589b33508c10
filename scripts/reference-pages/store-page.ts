import { inheritedMembers } from './client-page.ts'
import { readExports } from './exported-docs.ts'
import { partOf } from './exported-part.ts'

/** The exports of `agena/store` by section of the page. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  Stores: ['openStore', 'LogStore', 'openReader', 'LogReader', 'Closing'],
  Writing: [
    'LogInput',
    'MessageFields',
    'LogBody',
    'LogMessage',
    'AppendResult',
    'CommitOptions',
    'ExpectedEnd',
    'TrimOptions',
    'TrimRange',
    'LogHolder',
    'TruncateOptions',
    'TruncateRange',
    'BackupOptions',
    'TierStatus',
  ],
  Reading: [
    'ScanOptions',
    'ScanRange',
    'Scan',
    'LogRecord',
    'KeyedMessage',
    'StoredMessage',
    'LogRange',
    'QueueRange',
    'QueryRange',
    'LogRead',
    'GetStatus',
  ],
  'Typed queues': ['LogQueue', 'ReadableLogQueue', 'QueueOptions', 'Codec', 'QueueEntry'],
  Streams: [
    'LogStream',
    'ReadableLogStream',
    'StreamOptions',
    'StreamEntry',
    'StreamAppendResult',
    'StreamName',
    'StreamRange',
  ],
  Options: ['LogStoreOptions', 'ThreadedStoreOptions', 'StoreOptions', 'STORE_DEFAULTS', 'Logger'],
  Errors: ['StoreError', 'StoreConflict', 'StoreErrorCode'],
}

const FOLDERS = ['workers', 'engine/base', 'engine/format', 'engine/read', 'engine/store']

/** The text of docs/store-reference.md. */
export function storePage(): string {
  const exports = readExports('workers/index.ts', FOLDERS)
  const placed = new Set(Object.values(SECTIONS).flat())
  const lost = [...exports.keys()].filter((name) => !placed.has(name))
  if (lost.length > 0) throw new Error(`store-page.ts has no section for ${lost.join(', ')}`)
  const text = 'Stores and readers have these members. `await using` closes them after a block.'
  const all = new Map([...exports, ['Closing', { ...inheritedMembers(), text }]])
  const sections = Object.entries(SECTIONS).map(([title, names]) => {
    return `## ${title}\n\n${names.map((name) => partOf(name, all)).join('\n\n')}`
  })
  return `# Log library reference

The exports of \`agena/store\`. [The guide](store-library.md) has programs to run.

${sections.join('\n\n')}
`
}
