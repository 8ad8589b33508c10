// Runs tests of the store and the broker without koffi:
//
//   node scripts/portable-lane.mjs [ARGUMENT OF THE TEST RUNNER...]
//
// They run in a copy of the build, whose node_modules has links to all other packages.

import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'

/** Node looks for packages from the real place of a module, so these cannot be links. */
const COPIED = ['dist', 'package.json', 'vitest.config.mjs']
const KOFFI = ['koffi', '@koromix']

const root = fileURLToPath(new URL('..', import.meta.url))
const copy = mkdtempSync(join(tmpdir(), 'agena-portable-'))
try {
  const filter = (path) => !/\.d\.ts(\.map)?$/.test(path)
  for (const name of COPIED) cpSync(join(root, name), join(copy, name), { recursive: true, filter })
  linkEntries('.', [...COPIED, 'node_modules'])
  linkEntries('node_modules', [...KOFFI, '.vite', '.vite-temp'])
  const runner = join(root, 'node_modules/vitest/vitest.mjs')
  const words = [runner, 'run', '--project=portable*', ...process.argv.slice(2)]
  process.exitCode = spawnSync(process.execPath, words, { cwd: copy, stdio: 'inherit' }).status ?? 1
} finally {
  rmSync(copy, { recursive: true, force: true })
}

function linkEntries(folder, leftOut) {
  mkdirSync(join(copy, folder), { recursive: true })
  for (const name of readdirSync(join(root, folder))) {
    if (!leftOut.includes(name)) symlinkSync(join(root, folder, name), join(copy, folder, name))
  }
}
