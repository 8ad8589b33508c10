/** Builds the list of a store's files from the catalogue. */
import { type StoreFile, type StoreFileKind, storeFiles } from '../../engine/file/store-files.ts'
import { markdownTable } from '../markdown-table.ts'

const SECTIONS: Readonly<Record<StoreFileKind, readonly [title: string, text: string]>> = {
  derived: ['Derived files', 'They are built from the log. A backup copies them first.'],
  progress: [
    'Progress',
    'It says how far the log is processed. A copy is never newer than its log.',
  ],
  summary: ['Summaries', 'They keep what deleted segments no longer tell.'],
  decision: ['Decisions', 'The log does not have them. A copy is never older than its log.'],
  local: ['Local files', 'They belong to one process or machine, or keep data that was removed.'],
}

export function storeFilesPage(): string {
  const head = ['file', 'content', 'if missing or corrupt', 'backup', 'tier', 'new log']
  const sections = Object.entries(SECTIONS).map(([kind, [title, text]]) => {
    const rows = storeFiles((file) => file.kind === kind).map(cellsOf)
    return `## ${title}\n\n${text}\n\n${markdownTable(head, rows, Number.POSITIVE_INFINITY)}\n`
  })
  return `# Files of a store

<!-- Generated from engine/file/store-files.ts. -->

The log is in \`commitlog/\`, in segments that are named by their first physical offset. Only Agena
uses the folder \`agena\`.

The columns say whether a [backup](operating.md#backup-and-restore) and a [tier](tiered-storage.md)
have a file, and whether \`agena store repair --new-log\` moves or copies it to \`agena/old-log\`.
A backup also copies files that are not listed here. The broker keeps the previous content of a
table as \`.bak\`. If both are corrupt, its start fails.

${sections.join('\n')}`
}

function cellsOf(file: StoreFile): string[] {
  const { path, content, ifLost, isInBackup, isInTier, withNewLog } = file
  const copies = [isInBackup, isInTier].map((isCopied) => (isCopied ? 'yes' : 'no'))
  return [`\`${path.replace('*', '…')}\``, content, ifLost, ...copies, withNewLog]
}
