import type { Finding, SourceFile } from './source-file.ts'

const LINE_COLUMNS_MAX = 100

/** The formatter wraps neither comments nor strings, and oxlint has no such rule. */
export function checkLineLength(file: SourceFile): Finding[] {
  if (!file.isCode || file.isGenerated) return []
  return file.lines.flatMap((text, index) => {
    // A URL cannot be wrapped.
    if (text.length <= LINE_COLUMNS_MAX || text.includes('://')) return []
    const message = `line of ${text.length} columns, at most ${LINE_COLUMNS_MAX}`
    return [{ path: file.path, line: index + 1, message }]
  })
}
