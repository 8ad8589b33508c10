import { checkSilentCatch } from './catch-rule.ts'
import { checkPublicDocs } from './doc-rule.ts'
import { checkFileNames } from './file-name-rule.ts'
import { checkLineLength } from './line-length-rule.ts'
import { checkLiteralOffsets } from './offset-rule.ts'
import type { Finding, SourceFile } from './source-file.ts'
import { checkTranslations } from './translation-rule.ts'
import { checkBannedWords } from './word-rule.ts'
import { checkStoreWrites } from './write-rule.ts'

/** Rules that need only one file. */
const FILE_RULES = [
  checkLineLength,
  checkLiteralOffsets,
  checkBannedWords,
  checkSilentCatch,
  checkStoreWrites,
]

/** The findings in `files`, sorted by path and line. `paths` has all files of the repository. */
export function checkAll(files: readonly SourceFile[], paths: readonly string[]): Finding[] {
  const byPath = new Map(files.map((file) => [file.path, file]))
  const findings = [
    ...files.flatMap((file) => FILE_RULES.flatMap((rule) => rule(file))),
    ...checkFileNames(files, paths),
    ...checkPublicDocs(byPath),
    ...checkTranslations(files),
  ]
  return findings.sort((left, right) => comparePlaces(left, right))
}

function comparePlaces(left: Finding, right: Finding): number {
  if (left.path !== right.path) return left.path < right.path ? -1 : 1
  return left.line - right.line
}
