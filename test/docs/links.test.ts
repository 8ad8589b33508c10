import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { brokenLinks } from '../../scripts/broken-links.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { PAGES } from './snippets.ts'

test('links between pages lead to existing files and headings', async () => {
  expect(await brokenLinks(packageRoot)).toEqual([])
})

test("the manual's index lists every page", () => {
  const index = readFileSync(join(packageRoot, 'docs/README.md'), 'utf8')
  const names = PAGES.map((page) => basename(page)).filter((name) => !name.startsWith('README'))
  expect(names.filter((name) => !index.includes(`](${name})`))).toEqual([])
})

test('finds links to missing files and headings', async () => {
  using folder = temporaryFolder()
  const page =
    '# One heading\n[a](#one-heading) [b](page.md#one-heading) [c](https://example.org)\n'
  writeFileSync(join(folder.path, 'page.md'), `${page}[d](other.md) [e](#two) [f](page.md#two)\n`)
  expect(await brokenLinks(folder.path)).toEqual([
    'page.md: other.md',
    'page.md: #two',
    'page.md: page.md#two',
  ])
})

test('skips the folders and pages that git ignores', async () => {
  using folder = temporaryFolder()
  execFileSync('git', ['init', '--quiet'], { cwd: folder.path })
  writeFileSync(join(folder.path, '.gitignore'), '/build-*/\ndraft.md\n')
  mkdirSync(join(folder.path, 'build-1'))
  for (const page of ['build-1/page.md', 'draft.md', 'new.md'])
    writeFileSync(join(folder.path, page), '[a](missing.md)')
  expect(await brokenLinks(folder.path)).toEqual(['new.md: missing.md'])
})
