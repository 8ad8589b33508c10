// Prepares a clone, then runs a module in the same process:
//
//   node scripts/ensure.mjs [--product | --no-build] [MODULE [ARGUMENT...]]
//
// It checks the version of Node, installs the packages of package-lock.json and compiles the
// sources. When nothing is to be done, this takes a few calls of `stat`, so every npm script starts
// with it. The module runs in the same process so that it gets npm's signals and npm gets its exit
// code. This is plain JavaScript because it runs before the compiler is installed.
//
// `--product` leaves out what the product does not need to run: tests, benchmarks, scripts, their
// packages, and the type check.

import { dirname, join } from 'node:path'
import process from 'node:process'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { checkNodeVersion } from './ensure/node-version.mjs'

const root = dirname(dirname(fileURLToPath(import.meta.url)))

async function main() {
  const words = process.argv.slice(2)
  const option = ['--product', '--no-build'].includes(words[0]) ? words.shift() : undefined
  const [module, ...flags] = words
  const scope = option === '--product' ? 'product' : 'all'
  try {
    checkNodeVersion(process.versions.node)
    // Imported after the check: an old Node fails with a stack trace on their syntax.
    const { ensureInstalled } = await import('./ensure/install-step.mjs')
    const { ensureBuilt } = await import('./ensure/build-step.mjs')
    await ensureInstalled(root, scope)
    if (option !== '--no-build') await ensureBuilt(root, scope)
  } catch (error) {
    if (error.name !== 'EnsureError') throw error
    process.stderr.write(`agena: ${error.message}\n`)
    process.exitCode = 1
    return
  }
  if (module !== undefined) await run(module, flags)
}

async function run(module, flags) {
  const path = join(root, module)
  process.argv = [process.argv[0], path, ...flags]
  await import(pathToFileURL(path).href)
}

await main()
