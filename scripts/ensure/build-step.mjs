import { chmodSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { bundle, bundlesOf } from './bundle-step.mjs'
import { EnsureError } from './ensure-error.mjs'
import { programStep } from './progress.mjs'
import { copyProtocol } from './protocol-step.mjs'
import { contentMark, fileMark, readStamp, writeStamp } from './stamp.mjs'
import { bundleTypes, typesOf } from './types-step.mjs'

const COMPILER = 'node_modules/typescript/bin/tsc'
const EXECUTABLE = 0o755
const DEVELOPMENT_PATH = /^(bench|test|scripts)(\/|$)/
/** Endings of the files that the build writes for a source. */
const OUTPUT_SUFFIXES = ['.bundle.js', '.bundle.js.map', '.js', '.js.map', '.d.ts', '.d.ts.map']
/** Folders that their steps replace as a whole. */
const REPLACED_PATH = /^dist\/types\/|\/bundle\//

/**
 * Builds `scope` when a source or setting has changed since its last successful build, or when an
 * output is missing. Removes the outputs of deleted sources, since the test runner would run them.
 */
export async function ensureBuilt(root, scope) {
  const scopes = readScopes(root)
  const { projects, stems, settings, stamp } = scopes[scope]
  const { product } = scopes
  const outputs = new Set(listFiles(root, 'dist'))
  const hasScripts = (wanted) => wanted.every((stem) => outputs.has(`dist/${stem}.js`))
  const isPackaged =
    readStamp(root, 'product') === product.stamp &&
    hasScripts(bundlesOf(product.stems)) &&
    typesOf(product.stems).every((path) => outputs.has(path))
  const before = readStamp(root, scope)
  if (isPackaged && before === stamp && hasScripts(stems)) return

  removeOrphans(root, new Set(scopes.all.stems), outputs)
  // An incremental build notices edited and new sources, but not changed settings or missing
  // outputs.
  const built = stems.filter((stem) => before?.includes(`\n${stem}.ts`))
  const isIncremental = before?.startsWith(settings) && hasScripts(built)
  await compile(root, scope, isIncremental ? projects : [...projects, '--force'])
  allowCommands(root)
  if (!isPackaged) {
    copyProtocol(root, product.stems)
    await Promise.all([bundle(root, product.stems), bundleTypes(root, product.stems)])
    writeStamp(root, 'product', product.stamp)
  }
  writeStamp(root, scope, stamp)
}

/**
 * Lets the package's commands run. npx does so only once for each path of a clone, and later says
 * that it has no permission.
 */
function allowCommands(root) {
  const { bin = {} } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  for (const path of Object.values(bin)) chmodSync(join(root, path), EXECUTABLE)
}

/** The projects and sources of each scope, and texts that change with its settings and its code. */
function readScopes(root) {
  const { references } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8'))
  const projects = references.map(({ path }) => path)
  const folders = new Set(projects.map((path) => path.split('/')[0]))
  const files = [...folders].flatMap((folder) => listFiles(root, folder)).sort()
  const marksOf = (paths, mark) => paths.map((one) => `${one} ${mark(join(root, one))}\n`).join('')
  const shared = ['package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.base.json']
  const steps = listFiles(root, 'scripts/ensure')
  const scopeOf = (isInside) => {
    const sources = files.filter((path) => isInside(path) && isSource(path))
    const configs = files.filter((path) => isInside(path) && path.endsWith('tsconfig.json'))
    const settings = marksOf([...shared, ...configs], contentMark)
    const stamp = settings + marksOf([...steps, ...sources], fileMark)
    return { projects: projects.filter(isInside), stems: sources.map(stemOf), settings, stamp }
  }
  return { all: scopeOf(() => true), product: scopeOf((path) => !DEVELOPMENT_PATH.test(path)) }
}

/** Another compiler reads the folders `assembly`, see gen-burst-code.ts. */
function isSource(path) {
  return /\.tsx?$/.test(path) && !path.endsWith('.d.ts') && !path.includes('/assembly/')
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

function removeOrphans(root, stems, outputs) {
  for (const path of outputs) {
    const suffix = OUTPUT_SUFFIXES.find((candidate) => path.endsWith(candidate))
    if (suffix === undefined || REPLACED_PATH.test(path)) continue
    const stem = path.slice('dist/'.length, -suffix.length)
    if (!stems.has(stem)) rmSync(join(root, path))
  }
}

function stemOf(path) {
  return path.replace(/\.tsx?$/, '')
}

async function compile(root, scope, words) {
  const command = [process.execPath, COMPILER, '-b', ...words]
  if (scope === 'product') command.push('--noCheck')
  const { status, stdout, stderr } = await programStep('compiling', command, root)
  process.stderr.write(stdout + stderr)
  if (status !== 0) throw new EnsureError('the build failed, see the errors above')
}
