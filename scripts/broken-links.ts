import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join, relative, resolve } from 'node:path'

const LINK = /\]\((?<target>[^)\s]+)\)/g
const FENCE = /^```.*?^```$/gms
const HEADING = /^#+ (?<text>.+)$/gm
const LEFT_OUT = new Set(['node_modules', 'dist', 'fixtures', '.git', '.cache'])

/** Relative links in the pages below a folder whose file or heading does not exist. */
export async function brokenLinks(root: string): Promise<readonly string[]> {
  const pages = await pagesIn(resolve(root), ignoredIn(root))
  if (pages.length === 0) throw new Error(`${root} has no page`)
  const broken = await Promise.all(pages.map((page) => brokenLinksOf(root, page)))
  return broken.flat()
}

/** The paths that git ignores. An installed package or a source archive has no repository. */
function ignoredIn(root: string): ReadonlySet<string> {
  if (!existsSync(join(root, '.git'))) return new Set()
  const flags = ['ls-files', '--others', '--ignored', '--exclude-standard', '--directory', '-z']
  const paths = execFileSync('git', flags, { cwd: root, encoding: 'utf8' }).split('\0')
  return new Set(paths.map((path) => resolve(root, path)))
}

async function pagesIn(folder: string, ignored: ReadonlySet<string>): Promise<string[]> {
  const pages: string[] = []
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name)
    if (LEFT_OUT.has(entry.name) || ignored.has(path)) continue
    if (entry.name.endsWith('.md')) pages.push(path)
    else if (entry.isDirectory()) pages.push(...(await pagesIn(path, ignored)))
  }
  return pages
}

async function brokenLinksOf(root: string, page: string): Promise<readonly string[]> {
  const broken: string[] = []
  for (const { groups } of (await readFile(page, 'utf8')).matchAll(LINK)) {
    const target = groups?.['target'] ?? ''
    if (/^[a-z]+:/.test(target)) continue
    const [path = '', anchor] = target.split('#')
    const file = path === '' ? page : resolve(page, '..', path)
    const isThere =
      existsSync(file) && (anchor === undefined || (await anchorsOf(file)).has(anchor))
    if (!isThere) broken.push(`${relative(root, page)}: ${target}`)
  }
  return broken
}

/** The anchors that GitHub gives the headings of a page. */
async function anchorsOf(page: string): Promise<ReadonlySet<string>> {
  const text = (await readFile(page, 'utf8')).replace(FENCE, '')
  const headings = [...text.matchAll(HEADING)].map(({ groups }) => groups?.['text'] ?? '')
  return new Set(headings.map((heading) => slugOf(heading)))
}

function slugOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .trim()
    .replaceAll(' ', '-')
}
