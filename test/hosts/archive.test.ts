/**
 * Goal: the archives work on a host that has neither Node nor a network.
 * Method: they are built by their script, and used on a minimal host, arm64 in QEMU.
 */
import { existsSync, globSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { afterAll, expect, test } from 'vitest'
import { LINUX_NODES, unpackNode } from '../../scripts/archive/node-builds.ts'
import { Child, run } from '../../scripts/pack-try/child.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { Run, whyNot } from './host.ts'
import { INSTALLED, makeMinimalHost, onMinimalHost, whyNoMinimalHost } from './minimal-host.ts'
import { whyNoArm } from './other-platforms.ts'

const SCRIPT = join(packageRoot, 'scripts/archive.ts')
const WAIT_MS_MAX = 120_000
const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'))
const { version, packages: locked } = readJson(packageRoot, 'package-lock.json')

const output = temporaryFolder('archives')
afterAll(() => output[Symbol.dispose]())

for (const architecture of Object.keys(LINUX_NODES)) {
  const why = whyNoMinimalHost() || (architecture === 'arm64' ? whyNoArm() : '')
  test.skipIf(why).concurrent(`the archive for ${architecture}${why}`, async () => {
    const name = `agena-${version}-linux-${architecture}`
    // Other users must be able to read the files, whatever the builder's umask.
    const strictly = ['-c', 'umask 077 && exec "$@"', 'sh', process.execPath]
    await run('sh', [...strictly, SCRIPT, architecture], output.path)
    await run('sha256sum', ['--check', `${name}.tar.gz.sha256`], output.path)
    using root = temporaryFolder('minimal-host')
    await makeMinimalHost(join(output.path, `${name}.tar.gz`), root.path)
    expectContents(join(root.path, 'opt/all releases', name))
    await expectWorking(root.path)
    await expectAdviceWithoutLibatomic(root.path)
  })
}

test.skipIf(whyNot())(`a build of Node with another checksum is rejected${whyNot()}`, async () => {
  using folder = temporaryFolder('node')
  const other = { ...LINUX_NODES.x64, sha256: LINUX_NODES.arm64.sha256 }
  await expect(unpackNode(other, folder.path)).rejects.toThrow(`, not ${other.sha256}`)
  expect(existsSync(join(folder.path, other.program))).toBe(false)
})

test('an unknown architecture is rejected', async () => {
  await expect(run(process.execPath, [SCRIPT, 'x86'], output.path)).rejects.toThrow(
    'agena: x86 is not x64 or arm64',
  )
})

function expectContents(folder: string): void {
  const read = (path: string) => readFileSync(join(folder, path), 'utf8')
  expect(read('node/LICENSE')).toContain('Node.js is licensed for use as follows')
  expect(read('deploy/agena.service')).toContain('ExecStart=agena ')
  const packages = globSync('node_modules/{@*/*,[!@]*}', { cwd: folder })
  expect(packages).toContain('node_modules/koffi')
  expect(packages).not.toContain('node_modules/typescript')
  for (const path of packages) {
    expect(readJson(folder, path, 'package.json').version, path).toBe(locked[path].version)
  }
}

async function expectWorking(root: string): Promise<void> {
  await build({
    entryPoints: [fileURLToPath(new URL('operator-main.js', import.meta.url))],
    outfile: join(root, 'operator.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
  })
  const command = onMinimalHost(`${INSTALLED}/node/bin/node`, '/operator.mjs', INSTALLED)
  await using operator = new Run(command, root)
  // systemd accepts notifications only from the process that it started.
  const server = { received: 'hello\n', exitCode: 0, isMainProcess: true }
  expect(await operator.report('server')).toEqual(server)
  expect(await operator.report('benchmark')).toBe(true)
  expect(await operator.report('packages')).toEqual({ lz4: 'hello', aws: 'function' })
}

async function expectAdviceWithoutLibatomic(root: string): Promise<void> {
  for (const path of globSync('**/libatomic.so*', { cwd: root })) rmSync(join(root, path))
  const [program, ...words] = onMinimalHost('agena', '--version')
  const agena = new Child(program!, words, root)
  expect(await agena.exit(WAIT_MS_MAX)).toBe(127)
  expect(agena.output).toMatch(/^agena: cannot run Node: .*libatomic.*\nInstall libatomic1 /)
}
