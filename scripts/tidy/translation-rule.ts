/**
 * The compiler checks that each text in `t(…)` has a translation. This rule finds the console's
 * texts that bypass it, and translations that nothing uses.
 */
import { type Node, Visitor } from 'oxc-parser'
import type { Finding, SourceFile } from './source-file.ts'

const SOURCE = /^net\/console\/.*\.tsx?$/
const TRANSLATIONS = /^net\/console\/text\/chinese\//
/** Its keys are codes, which the servers report and the console does not name. */
const HEALTH_ADVICE = 'net/console/text/chinese/health.ts'
const SERVER_SOURCE = /^(engine|workers|net(?!\/console\/))\/.*\.ts$/
/** Their texts are for the log, the terminal and programs. */
const ENGLISH_FILES = /\/(exposure|console-routes|static-files|main)\.tsx?$/

/** Calls whose texts are translated, or logged. */
const CALLS =
  /^(t|sentence|filled|counted|invalid|notFound|alreadyExists|unavailable|[\w.#]*logger\.\w+)$/
/** Members and attributes whose values nobody reads as text. */
const HIDDEN_MEMBERS = /^(class|key|noun)$/
/** Members and attributes in which even a single word is a text. */
const SHOWN_MEMBERS = /^(text|label|aria-label|placeholder|title|note)$/
const WORD = /[A-Z]?[a-z]{2,}/
const PROSE = /[A-Za-z]{2,},? [a-z]{2,}/
/** The product's name, commands, and examples of resources. */
const SAME_EVERYWHERE = /^\s*Agena\s*$|\bagena\b|^Topic:/

export function checkTranslations(files: readonly SourceFile[]): Finding[] {
  const own = files.filter(({ path }) => SOURCE.test(path))
  const sources = own.filter(({ path }) => !TRANSLATIONS.test(path))
  const servers = files.filter(({ path }) => SERVER_SOURCE.test(path))
  return [
    ...sources.filter(({ path }) => !ENGLISH_FILES.test(path)).flatMap(untranslated),
    ...own
      .filter(({ path }) => TRANSLATIONS.test(path))
      .flatMap((file) => unused(file, file.path === HEALTH_ADVICE ? servers : sources)),
  ]
}

function untranslated(file: SourceFile): Finding[] {
  const findings: Finding[] = []
  const exempt: Node[] = []
  const shown = new Set<Node | null>()
  const source = ({ start, end }: Node): string => file.text.slice(start, end)
  const member = (name: Node, value: Node | null): void => {
    if (value !== null && HIDDEN_MEMBERS.test(source(name))) exempt.push(value)
    if (SHOWN_MEMBERS.test(source(name))) shown.add(value)
  }
  const check = (node: Node, text: string): void => {
    const pattern = node.type === 'JSXText' || shown.has(node) ? WORD : PROSE
    if (!pattern.test(text) || SAME_EVERYWHERE.test(text)) return
    if (exempt.some(({ start, end }) => start <= node.start && node.end <= end)) return
    const message = `"${text.trim()}" is not translated: see net/console/README.md`
    findings.push(file.findingAt(node.start, message))
  }
  new Visitor({
    CallExpression({ callee, arguments: [first, second] }) {
      const text = source(callee) === 'counted' ? second : first
      if (text !== undefined && CALLS.test(source(callee))) exempt.push(text)
    },
    Property: ({ key, value }) => member(key, value),
    JSXAttribute: ({ name, value }) => member(name, value),
    JSXText: (node) => check(node, node.value),
    Literal: (node) => check(node, typeof node.value === 'string' ? node.value : ''),
    TemplateLiteral: (node) => check(node, node.quasis.map(({ value }) => value.raw).join('…')),
  }).visit(file.syntax.program)
  return findings
}

function unused(file: SourceFile, users: readonly SourceFile[]): Finding[] {
  const code = users.map(({ text }) => text).join('\n')
  const findings: Finding[] = []
  new Visitor({
    Property({ key }) {
      const text =
        key.type === 'Identifier' ? key.name : file.text.slice(key.start + 1, key.end - 1)
      if (code.includes(`'${text}'`) || code.includes(`"${text}"`)) return
      findings.push(file.findingAt(key.start, `nothing uses the translation of "${text}"`))
    },
  }).visit(file.syntax.program)
  return findings
}
