/** Runs `scripts/ensure.mjs` in a small project: it prepares the project, then runs a module. */
import { constants, existsSync } from 'node:fs'
import { access, readFile, rename, rm, symlink } from 'node:fs/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { TryProject } from './try-project.ts'

const MAIN = 'dist/app/main.js'

const WORKER_SETTINGS = JSON.stringify({
  extends: '../tsconfig.base.json',
  compilerOptions: { rootDir: '.', outDir: '../dist/workers', module: 'nodenext' },
})

let project: TryProject

beforeEach(async () => {
  project = await TryProject.create()
})

afterEach(async () => {
  await project[Symbol.asyncDispose]()
})

test('compiles once and runs the module with its arguments', async () => {
  const first = await project.ensure([MAIN, '--port', '0'])
  expect(first).toEqual({ code: 0, stdout: 'arguments: --port 0\n', stderr: 'agena: compiling\n' })
  const second = await project.ensure([MAIN])
  expect(second).toEqual({ code: 0, stdout: 'arguments: \n', stderr: '' })
})

test('compiles an edited source again', async () => {
  await project.ensure()
  await project.write('app/main.ts', 'console.log("edited")')
  expect(await project.ensure([MAIN])).toMatchObject({ code: 0, stdout: 'edited\n' })
})

test('does not compile after the same packages were installed again', async () => {
  await project.ensure()
  for (const path of ['package-lock.json', 'node_modules/.package-lock.json']) {
    await project.write(path, await readFile(project.path(path), 'utf8'))
  }
  expect(await project.ensure()).toEqual({ code: 0, stdout: '', stderr: '' })
  expect(await project.ensure(['--product'])).toEqual({ code: 0, stdout: '', stderr: '' })
})

test('builds the product alone, and leaves tests and type errors to the full build', async () => {
  const references = [{ path: 'app' }, { path: 'test' }]
  await project.write('tsconfig.json', JSON.stringify({ files: [], references }))
  await project.write('test/tsconfig.json', WORKER_SETTINGS.replace('workers', 'test'))
  await project.write('test/one.ts', 'export const one = 1\n')
  await project.ensure()
  await project.write('test/two.ts', 'export const two = 2\n')
  await project.write('app/main.ts', 'const count: number = "one"\nconsole.log(count)\n')
  expect(await project.ensure(['--product', MAIN])).toMatchObject({ code: 0, stdout: 'one\n' })
  expect(existsSync(project.path('dist/test/one.js'))).toBe(true)
  expect(existsSync(project.path('dist/test/two.js'))).toBe(false)
  const full = await project.ensure()
  expect(full).toMatchObject({ code: 1, stderr: expect.stringContaining('app/main.ts') })
})

test('installs a package for tests only for the full build, beside the others', async () => {
  const manifest = { type: 'module', devDependencies: { absent: '1.0.0' } }
  const packages = { 'node_modules/absent': { version: '1.0.0', dev: true } }
  await project.write('package.json', JSON.stringify(manifest))
  await project.write('package-lock.json', JSON.stringify({ packages }))
  await project.write('npm-cli.js', 'console.error(process.argv[2])')
  const env = { npm_execpath: project.path('npm-cli.js') }
  expect(await project.ensure(['--product'], { env })).toMatchObject({ code: 0 })
  expect((await project.ensure([], { env })).stderr).toMatch(/failed: install\n$/)
})

test('removes only the outputs of a deleted source', async () => {
  await project.write('app/old.test.ts', 'export const isOld = true\n')
  await project.ensure()
  expect(existsSync(project.path('dist/app/old.test.js'))).toBe(true)
  await project.write('dist/app/data.json', '{}')
  await rm(project.path('app/old.test.ts'))
  await project.ensure()
  expect(existsSync(project.path('dist/app/old.test.js'))).toBe(false)
  expect(existsSync(project.path('dist/app/old.test.d.ts'))).toBe(false)
  expect(existsSync(project.path('dist/app/data.json'))).toBe(true)
  expect(existsSync(project.path(MAIN))).toBe(true)
})

test('compiles again after a changed setting', async () => {
  await project.write('app/main.ts', '// kept\nconsole.log(1)\n')
  await project.ensure()
  expect(await readFile(project.path(MAIN), 'utf8')).toContain('// kept')
  const base = { compilerOptions: { composite: true, removeComments: true } }
  await project.write('tsconfig.base.json', JSON.stringify(base))
  await project.ensure()
  expect(await readFile(project.path(MAIN), 'utf8')).not.toContain('// kept')
})

test('restores a missing output, which can be run as a command', async () => {
  await project.write('package.json', JSON.stringify({ type: 'module', bin: { try: MAIN } }))
  await project.ensure()
  await rm(project.path(MAIN))
  expect(await project.ensure([MAIN])).toMatchObject({ code: 0, stdout: 'arguments: \n' })
  await access(project.path(MAIN), constants.X_OK)
})

test('puts the script of a thread and its imports into one file', async () => {
  await project.write('tsconfig.json', '{ "files": [], "references": [{ "path": "workers" }] }')
  await project.write('workers/tsconfig.json', WORKER_SETTINGS)
  await project.write('workers/jobs/words.ts', 'export const words = "from one file"\n')
  const script = 'import { words } from "./words.js"\nconsole.log(words)\n'
  await project.write('workers/jobs/try-worker.ts', script)
  await project.ensure()
  await rm(project.path('dist/workers/jobs/words.js'))
  const bundle = 'dist/workers/jobs/try-worker.bundle.js'
  expect(await project.ensure(['--no-build', bundle])).toMatchObject({ stdout: 'from one file\n' })
})

test('fails after compiler errors until they are corrected', async () => {
  await project.write('app/main.ts', 'export const count: number = "one"\n')
  for (const round of [1, 2]) {
    const ended = await project.ensure([MAIN])
    expect(ended, `round ${round}`).toMatchObject({ code: 1, stdout: '' })
    expect(ended.stderr).toContain('app/main.ts')
    expect(ended.stderr).toMatch(/\nagena: the build failed, see the errors above\n$/)
  }
  await project.write('app/main.ts', 'console.log("corrected")\n')
  expect(await project.ensure([MAIN])).toMatchObject({ code: 0, stdout: 'corrected\n' })
})

test('exits with the exit code of the module', async () => {
  await project.write('app/main.ts', 'process.exitCode = 7\n')
  expect(await project.ensure([MAIN])).toMatchObject({ code: 7 })
})

test('passes signals on to the module', async () => {
  const source = [
    'process.once("SIGTERM", () => { clearInterval(timer); process.exitCode = 3 })',
    'const timer = setInterval(() => undefined, 1000)',
    'process.stdout.write("up\\n")',
    'declare const setInterval: any, clearInterval: any',
  ]
  await project.write('app/main.ts', source.join('\n'))
  const ended = await project.ensure([MAIN], { signal: 'SIGTERM' })
  expect(ended).toMatchObject({ code: 3, stdout: 'up\n' })
})

test('reports an old Node in one line', async () => {
  const disguise = 'Object.defineProperty(process, "versions", { value: { node: "18.20.4" } })'
  const nodeFlags = ['--import', `data:text/javascript,${encodeURIComponent(disguise)}`]
  const ended = await project.ensure([MAIN], { nodeFlags })
  const stderr = 'agena: needs Node 26 or newer, this is 18.20.4\n'
  expect(ended).toEqual({ code: 1, stdout: '', stderr })
})

test('reports the reason of a failed installation in one line', async () => {
  await wantPackage(project)
  const env = { npm_config_registry: 'http://127.0.0.1:9', npm_config_fetch_retries: '0' }
  const ended = await project.ensure([MAIN], { env })
  expect(ended.code).toBe(1)
  const lines = ended.stderr.trimEnd().split('\n')
  expect(lines).toHaveLength(2)
  expect(lines[0]).toBe('agena: installing packages (npm ci)')
  expect(lines[1]).toMatch(/^agena: npm ci failed: .*ECONNREFUSED 127\.0\.0\.1:9$/)
})

test('reports the failed download when npm gives no reason', async () => {
  await wantPackage(project)
  const failure = 'npm http fetch GET http://127.0.0.1:9/absent attempt 3 failed with ECONNREFUSED'
  const lines = [failure, 'npm error Exit handler never called!']
  await project.write('npm-cli.js', `console.error(${JSON.stringify(lines.join('\n'))})`)
  const ended = await project.ensure([], { env: { npm_execpath: project.path('npm-cli.js') } })
  expect(ended.code).toBe(1)
  expect(ended.stderr.trimEnd().split('\n').at(-1)).toBe(`agena: npm ci failed: ${failure}`)
})

test('does not install over a node_modules that is a link', async () => {
  await rename(project.path('node_modules'), project.path('elsewhere'))
  await symlink('elsewhere', project.path('node_modules'))
  expect(await project.ensure([MAIN])).toMatchObject({ code: 0 })
  await wantPackage(project)
  const ended = await project.ensure([MAIN])
  expect(ended.code).toBe(1)
  expect(ended.stderr).toMatch(/^agena: node_modules is a link, .*\n$/)
  expect(existsSync(project.path('elsewhere/typescript'))).toBe(true)
})

/** Adds a package to package.json and its lock file that is not installed. */
async function wantPackage(target: TryProject): Promise<void> {
  const dependencies = { absent: '1.0.0' }
  const packages = {
    '': { name: 'try', dependencies },
    'node_modules/absent': { version: '1.0.0' },
  }
  const manifest = { name: 'try', type: 'module', dependencies }
  await target.write('package.json', JSON.stringify(manifest))
  await target.write('package-lock.json', JSON.stringify({ lockfileVersion: 3, packages }))
}
