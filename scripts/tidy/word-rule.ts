import { basename } from 'node:path'
import type { Finding, SourceFile } from './source-file.ts'

interface BannedText {
  readonly pattern: RegExp
  readonly instead: string
  /** Paths of the files to check. @default all */
  readonly where?: RegExp
}

/** Each pattern has a character class, so that it does not match its own line. */
const BANNED_TEXTS: readonly BannedText[] = [
  {
    pattern: /\b(TO[D]O|FIX[M]E|X[X]X|HA[C]K)\b/,
    instead: 'finish it, or name the limit in the README',
  },
  {
    pattern: /(?<![\w.~-])\/(home|work|Users)\/[\w.-]+/,
    instead: 'a path of one machine: pass it in, or write DIR',
  },
  {
    pattern: /(?<![\w.~-])\/root\/[\w.-]+/,
    instead: 'a path of one machine: pass it in, or write DIR',
    // Tests have RocketMQ's sample settings, with a store in this folder.
    where: /^(?!test\/)/,
  },
  {
    pattern: /['"`]\/tmp\//,
    instead: 'other programs use this folder, too: make a new one in os.tmpdir()',
    where: /\.(ts|mjs)$/,
  },
  {
    pattern: /\b(registry|repo1?|proxy)\.(npm[j]s|yarn[p]kg|mav[e]n|gol[a]ng)\b/,
    instead: "leave the registry to the package manager's own settings",
  },
  {
    pattern: /\b[Ii]ssues? #?\d+\b|\bwork[t]rees?\b|\bthe br[i]ef\b/,
    instead: 'readers cannot look this up: say the fact itself',
  },
  {
    pattern: /\binstanceof Erro[r]\b/,
    instead: "under Jest this is false for Node's own errors: use isError of engine/base/realms.ts",
    where: /^(?!engine\/base\/realms|net\/console\/page)(engine|workers|net)\/.*\.ts$/,
  },
  {
    pattern: /\b(npx|npm (i|install|exec))( (-[gy]|--global|--yes))* agen[a](?![\w./-])/,
    instead: 'this name is not ours on npm: write agena, or npx --no-install agena',
  },
  { pattern: /@ts-(ignore|nocheck|expect-error)/, instead: 'correct the type' },
]

const BANNED_FILE_NAMES = /^(utils?|helpers?|misc|common|shared|placeholder|stuff)\.(ts|mjs)$/

/** Finds texts and file names that are not allowed. */
export function checkBannedWords(file: SourceFile): Finding[] {
  const findings: Finding[] = []
  if (BANNED_FILE_NAMES.test(basename(file.path))) {
    const message = 'this name does not say what the file contains'
    findings.push({ path: file.path, line: 1, message })
  }
  const banned = BANNED_TEXTS.filter(({ where }) => where === undefined || where.test(file.path))
  for (const [index, text] of file.lines.entries()) {
    for (const { pattern, instead } of banned) {
      const found = pattern.exec(text)
      if (found === null) continue
      findings.push({ path: file.path, line: index + 1, message: `"${found[0]}": ${instead}` })
    }
  }
  return findings
}
