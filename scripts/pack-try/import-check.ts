import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { packageRoot } from '../package-root.ts'
import { install, run } from './child.ts'

/** Node's types, which every TypeScript project installs itself. */
const TYPES = join(packageRoot, 'node_modules/@types')

/** A program that imports from every entry point of the package. */
const CONSUMER = `
import { ClientError, LitePullConsumer, Producer, PushConsumer } from 'agena'
import { AdminClient } from 'agena/admin'
import * as broker from 'agena/broker'
import { openStore, StoreError } from 'agena/store'

const names: readonly string[] = Object.keys(broker)
if (names.length === 0) throw new Error('agena/broker exports nothing')
for (const exported of [AdminClient, LitePullConsumer, Producer, PushConsumer, openStore]) {
  if (typeof exported !== 'function') throw new Error('an export is no function')
}
if (StoreError !== broker.StoreError || !(ClientError.prototype instanceof broker.AgenaError)) {
  throw new Error('the entry points have classes of their own')
}
`

const COMPILER_OPTIONS = {
  target: 'ES2022',
  lib: ['ES2023', 'ESNext.Disposable'],
  strict: true,
  exactOptionalPropertyTypes: true,
  skipLibCheck: false,
  types: ['node'],
}

/** The last compiler with the module resolution of `"module": "commonjs"`. */
const OLDER_COMPILER = 'typescript@5.9'

/** Imports the client and looks for native modules and threads in Node's report. */
const CLIENT_PROBE = `
await import('agena')
const { sharedObjects, workers } = process.report.getReport()
const native = sharedObjects.filter((path) => path.endsWith('.node'))
if (native.length > 0) throw new Error('loads ' + native.join(', '))
if (workers.length > 0) throw new Error('starts ' + workers.length + ' threads')
`

/**
 * Compiles a strict ES module project that imports from all entry points, with the types of its
 * libraries checked, and runs it.
 */
export async function checkModuleProject(folder: string): Promise<void> {
  await checkProject(folder, 'esm', { type: 'module' }, { module: 'NodeNext' })
}

/** The same with a CommonJS project, which loads the package with `require`. */
export async function checkCommonJsProject(folder: string): Promise<void> {
  await checkProject(folder, 'cjs', {}, { module: 'NodeNext' })
}

/** The same with the compiler and settings of older CommonJS projects. */
export async function checkOlderProject(folder: string): Promise<void> {
  const place = join(folder, 'compiler')
  await mkdir(place)
  await writeFile(join(place, 'package.json'), '{ "private": true }\n')
  await install([OLDER_COMPILER], place)
  const packages = join(place, 'node_modules')
  await checkProject(folder, 'older', {}, { module: 'CommonJS' }, packages)
}

async function checkProject(
  folder: string,
  name: string,
  manifest: object,
  options: object,
  compilers = join(packageRoot, 'node_modules'),
): Promise<void> {
  const project = join(folder, name)
  await mkdir(project, { recursive: true })
  const compilerOptions = { ...COMPILER_OPTIONS, ...options, typeRoots: [TYPES] }
  const settings = { compilerOptions, files: ['consumer.ts'] }
  await writeFile(join(project, 'package.json'), JSON.stringify({ private: true, ...manifest }))
  await writeFile(join(project, 'tsconfig.json'), JSON.stringify(settings))
  await writeFile(join(project, 'consumer.ts'), CONSUMER)
  await run('node', [join(compilers, 'typescript/bin/tsc'), '-p', '.'], project)
  await run('node', ['consumer.js'], project)
}

/** Fails when importing the client loads a native module or starts a thread. */
export async function checkClientIsPure(folder: string): Promise<void> {
  await writeFile(join(folder, 'probe.mjs'), CLIENT_PROBE)
  await run('node', ['probe.mjs'], folder)
}
