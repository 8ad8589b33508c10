import { spawnSync } from 'node:child_process'
import { chmodSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { bundle, bundlesOf } from './bundle-step.mjs'
import { EnsureError } from './ensure-error.mjs'
import { installMark } from './install-step.mjs'
import { copyProtocol } from './protocol-step.mjs'
import { fileMark, readStamp, writeStamp } from './stamp.mjs'

const STAMP = 'built'
const COMPILER = 'node_modules/typescript/bin/tsc'
const EXECUTABLE = 0o755
/** Endings of the files that the build writes for a source. */
const OUTPUT_SUFFIXES = ['.bundle.js', '.bundle.js.map', '.js', '.js.map', '.d.ts', '.d.ts.map']

/**
 * Compiles when a source or setting has changed since the last successful build, or when an output
 * is missing. Removes the outputs of deleted sources, since the test runner would run them.
 */
export async function ensureBuilt(root) {
  const sources = readSources(root)
  const outputs = listFiles(root, 'dist')
  const before = readStamp(root, STAMP)
  const stems = sources.paths.map(stemOf)
  const isWhole = hasScripts([...stems, ...bundlesOf(stems)], outputs)
  if (isWhole && before === `${sources.settings}${sources.marks}`) return

  removeOrphans(root, sources, outputs)
  // An incremental build notices edited and new sources, but not changed settings or missing
  // outputs.
  const built = sources.paths.filter((path) => before?.includes(`${path} `)).map(stemOf)
  const isIncremental = before?.startsWith(sources.settings) && hasScripts(built, outputs)
  compile(root, isIncremental ? ['-b'] : ['-b', '--force'])
  allowCommands(root)
  copyProtocol(root, stems)
  await bundle(root, stems)
  writeStamp(root, STAMP, `${sources.settings}${sources.marks}`)
}

/**
 * Lets the package's commands run. npx does so only once for each path of a clone, and later says
 * that it has no permission.
 */
function allowCommands(root) {
  const { bin = {} } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  for (const path of Object.values(bin)) chmodSync(join(root, path), EXECUTABLE)
}

/** The paths of the sources, and one text that changes with the settings and one with the code. */
function readSources(root) {
  const references = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')).references
  const folders = new Set(references.map((reference) => reference.path.split('/')[0]))
  const files = [...folders].flatMap((folder) => listFiles(root, folder))
  const paths = files.filter((path) => isSource(path)).sort()
  const configs = files.filter((path) => path.endsWith('tsconfig.json')).sort()
  const settings = ['tsconfig.json', 'tsconfig.base.json', ...configs]
  return {
    paths,
    settings: installMark(root) + marksOf(root, settings),
    marks: marksOf(root, paths),
  }
}

/** Another compiler reads the folders `assembly`, see gen-burst-code.ts. */
function isSource(path) {
  return /\.tsx?$/.test(path) && !path.endsWith('.d.ts') && !path.includes('/assembly/')
}

function marksOf(root, paths) {
  return paths.map((path) => `${path} ${fileMark(join(root, path))}\n`).join('')
}

/** All files under `folder`, as paths from the root with slashes. */
function listFiles(root, folder) {
  const entries = readEntries(join(root, folder))
  return entries.flatMap((entry) => {
    const path = `${folder}/${entry.name}`
    return entry.isDirectory() ? listFiles(root, path) : [path]
  })
}

function readEntries(path) {
  try {
    return readdirSync(path, { withFileTypes: true })
  } catch (error) {
    if (error.code === 'ENOENT') return []
    throw error
  }
}

function hasScripts(stems, outputs) {
  const present = new Set(outputs)
  return stems.every((stem) => present.has(`dist/${stem}.js`))
}

function removeOrphans(root, sources, outputs) {
  const stems = new Set(sources.paths.map(stemOf))
  for (const path of outputs) {
    const suffix = OUTPUT_SUFFIXES.find((candidate) => path.endsWith(candidate))
    if (suffix === undefined) continue
    const stem = path.slice('dist/'.length, -suffix.length)
    if (!stems.has(stem)) rmSync(join(root, path))
  }
}

function stemOf(path) {
  return path.replace(/\.tsx?$/, '')
}

function compile(root, flags) {
  process.stderr.write('agena: compiling\n')
  // Standard output belongs to the module that runs next, so the compiler writes to standard error.
  const child = spawnSync(process.execPath, [COMPILER, ...flags], {
    cwd: root,
    stdio: ['ignore', process.stderr.fd, process.stderr.fd],
  })
  if (child.error) throw new EnsureError(`the compiler did not start: ${child.error.message}`)
  if (child.status !== 0) throw new EnsureError('the build failed, see the errors above')
}
