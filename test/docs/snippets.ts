import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageRoot } from '../../scripts/package-root.ts'

/** Code block of a page. */
export interface Snippet {
  /** Line of the page on which the code begins. */
  readonly line: number
  /** The last heading before it. */
  readonly heading: string
  readonly code: string
  /** Expected lines of output, from `→` comments. ` | ` separates several lines. */
  readonly shown: readonly string[]
}

const FENCE = /^( *)```(\w*)$/
const SHOWN = /(?:\/\/|#) → (?<text>.*)$/

/** The folder has pictures, too. */
const PAGE_NAMES = readdirSync(join(packageRoot, 'docs')).filter((name) => name.endsWith('.md'))
export const PAGES = ['README.md', 'README.zh-CN.md', ...PAGE_NAMES.map((name) => `docs/${name}`)]

export const EXAMPLES = join(packageRoot, 'docs/examples')

/** The commands that run the example with this heading. */
export function exampleCommands(name: string): readonly string[] {
  const blocks = snippetsIn(readFileSync(join(EXAMPLES, 'README.md'), 'utf8'), 'sh')
  const { code } = blocks.find(({ heading }) => heading === name)!
  return code.trim().split('\n')
}

/** The code blocks of a language in all pages. */
export function blocksIn(language: string): readonly (Snippet & { readonly page: string })[] {
  return PAGES.flatMap((page) => {
    const text = readFileSync(join(packageRoot, page), 'utf8')
    return snippetsIn(text, language).map((snippet) => ({ page, ...snippet }))
  })
}

/** The code blocks of a language. */
export function snippetsIn(markdown: string, language: string): readonly Snippet[] {
  const snippets: Snippet[] = []
  const lines = markdown.split('\n')
  let heading = ''
  for (let at = 0; at < lines.length; at += 1) {
    heading = /^#+ (.*)/.exec(lines[at]!)?.[1] ?? heading
    const [, indent = '', opened] = FENCE.exec(lines[at]!) ?? []
    if (opened === undefined) continue
    const end = lines.indexOf(`${indent}\`\`\``, at + 1)
    if (end < 0) throw new Error(`the block in line ${at + 1} has no end`)
    const code = lines.slice(at + 1, end).map((line) => line.slice(indent.length))
    if (opened === language) {
      snippets.push({
        line: at + 2,
        heading,
        code: `${code.join('\n')}\n`,
        shown: code.flatMap(shownBy),
      })
    }
    at = end
  }
  return snippets
}

/** The lines of output that a line's `→` comment shows. */
export function shownBy(line: string): readonly string[] {
  return SHOWN.exec(line)?.groups?.['text']?.split(' | ') ?? []
}
