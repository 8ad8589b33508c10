/**
 * Compiles the folders `assembly` with AssemblyScript, and writes the WebAssembly code into
 * modules. AssemblyScript takes 100 MB on the disk, and few people change this code. So it is
 * installed here, from the lockfile in assembly-compiler/, and is no dependency of the project.
 *
 *     node dist/scripts/gen-assembly.js [--check] [--names]
 *
 * `--names` keeps the names of functions, for a profile.
 */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { cp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import process from 'node:process'
import { pathToFileURL } from 'node:url'
import { type GeneratedFile, writeGenerated } from './generated-files.ts'
import { packageRoot } from './package-root.ts'

const COMPILER = join(packageRoot, 'scripts/assembly-compiler')
const FLAGS = [
  ...['--importMemory', '--noExportMemory', '--runtime', 'stub', '--noAssert'],
  ...['--enable', 'simd', '--enable', 'bulk-memory', '-O3'],
  // Vectors as arguments: only functions of the same module have them.
  ...['--disableWarning', '112'],
  // Positions have 32 bits: the code is never compiled for 64.
  ...['--disableWarning', '201'],
]
/** The written modules. The folder `assembly` beside each has its sources. */
const MODULES = [
  'engine/format/record-code.ts',
  'engine/log/series-code.ts',
  'engine/queue/digest-code.ts',
  'engine/simd/core-code.ts',
  'net/broker/access/frames/guard-code.ts',
  'net/broker/pull/pull-code.ts',
  'net/broker/send/fast/fast-code.ts',
  'net/grpc/codec/codec-code.ts',
  'net/protocol/scanner/scanner-code.ts',
]
const LINE_CHARACTERS = 92

interface Compiler {
  main(words: string[], streams: { stderr: NodeJS.WriteStream }): Promise<{ error: Error | null }>
}

const names = process.argv.includes('--names') ? ['--debug'] : []
const scratch = join(packageRoot, 'node_modules/.cache/agena/assembly-compiler')
await installCompiler()
// One process for all modules: to load and warm up the compiler takes longer than to compile one.
const entry = pathToFileURL(join(scratch, 'node_modules/assemblyscript/dist/asc.js'))
const compiler = (await import(entry.href)) as Compiler
const files: GeneratedFile[] = []
for (const module of MODULES) {
  const lines = (await compile(module)).match(new RegExp(`.{1,${LINE_CHARACTERS}}`, 'g')) ?? []
  const text = `/** Written by gen-assembly.ts: the compiled code of assembly/, in base64. */
export const CODE: string = [
${lines.map((line) => `  '${line}',`).join('\n')}
].join('')
`
  files.push({ path: join(packageRoot, module), text })
}
await writeGenerated('gen-assembly', files, process.argv.includes('--check'))

async function installCompiler(): Promise<void> {
  const lockfile = 'package-lock.json'
  const installed = join(scratch, 'installed.json')
  const wanted = await readFile(join(COMPILER, lockfile), 'utf8')
  if (existsSync(installed) && (await readFile(installed, 'utf8')) === wanted) return
  await cp(COMPILER, scratch, { recursive: true })
  run('npm', ['ci', '--no-audit', '--no-fund', '--prefer-offline', '--ignore-scripts'], scratch)
  await cp(join(COMPILER, lockfile), installed)
}

async function compile(module: string): Promise<string> {
  const source = module.replace(/[\w-]+\.ts$/, 'assembly/index.ts')
  const output = join(scratch, 'module.wasm')
  const words = [source, '--baseDir', packageRoot, '--outFile', output, ...FLAGS, ...names]
  const { error } = await compiler.main(words, { stderr: process.stderr })
  if (error !== null) throw error
  return (await readFile(output)).toString('base64')
}

function run(program: string, words: readonly string[], cwd: string): void {
  const { status, error } = spawnSync(program, words, {
    cwd,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  if (error !== undefined) throw error
  if (status !== 0) throw new Error(`${program} ${words.join(' ')} ended with exit code ${status}`)
}
