/**
 * Builds the self-contained archives for Linux in the current folder, each with a checksum:
 *
 *   npm run archive [-- x64 | arm64]
 *
 * An archive is the package, with its locked dependencies, Node in `node`, and the launcher
 * `bin/agena`. Node runs this file uncompiled, so that only the product has to be built.
 */
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtempDisposable, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { type Architecture, LINUX_NODES, unpackNode } from './archive/node-builds.ts'
import { run } from './pack-try/child.ts'
import { packageRoot } from './package-root.ts'

const ARCHITECTURES = Object.keys(LINUX_NODES) as Architecture[]
/** Root unpacks files with their owner and mode, which must not be those of the builder. */
const OWNED_BY_ROOT = ['--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX']

try {
  await main(process.argv.slice(2))
} catch (error) {
  console.error(`agena: ${(error as Error).message}`)
  process.exitCode = 1
}

async function main(words: readonly string[]): Promise<void> {
  const unknown = words.find((word) => !Object.hasOwn(LINUX_NODES, word))
  if (unknown !== undefined) throw new Error(`${unknown} is not ${ARCHITECTURES.join(' or ')}`)
  if (!(await run('tar', ['--version'], '.')).includes('GNU')) {
    throw new Error('building an archive needs GNU tar as the program tar')
  }
  await using work = await mkdtempDisposable(join(tmpdir(), 'agena-archive-'))
  const flags = ['--ignore-scripts', '--loglevel=error', '--pack-destination', work.path]
  const tarball = (await run('npm', ['pack', ...flags], packageRoot)).trim()
  for (const architecture of ARCHITECTURES) {
    if (words.length > 0 && !words.includes(architecture)) continue
    const name = tarball.replace(/\.tgz$/, `-linux-${architecture}`)
    const folder = join(work.path, name)
    await mkdir(folder)
    await run('tar', ['-xzf', join(work.path, tarball), '--strip-components=1'], folder)
    await installDependencies(folder, architecture)
    await unpackNode(LINUX_NODES[architecture], join(folder, 'node'), ['LICENSE'])
    await cp(join(packageRoot, 'scripts/archive/launcher.sh'), join(folder, 'bin/agena'))
    await run('chmod', ['+x', 'bin/agena'], folder)
    console.log(await compress(name, work.path))
  }
}

async function installDependencies(folder: string, architecture: Architecture): Promise<void> {
  const path = join(folder, 'package.json')
  const { devDependencies, peerDependencies, peerDependenciesMeta, scripts, ...manifest } =
    JSON.parse(await readFile(path, 'utf8'))
  // A host without npm cannot add an optional peer later.
  Object.assign(manifest.dependencies, peerDependencies)
  await writeFile(path, `${JSON.stringify(manifest, null, 2)}\n`)
  await cp(join(packageRoot, 'package-lock.json'), join(folder, 'package-lock.json'))
  const platform = ['--os=linux', `--cpu=${architecture}`, '--libc=glibc']
  const quiet = ['--prefer-offline', '--no-audit', '--no-fund']
  await run('npm', ['ci', '--include=optional', '--ignore-scripts', ...platform, ...quiet], folder)
  await rm(join(folder, 'package-lock.json'))
  // npm ignores a failed download of an optional package.
  const missing = [
    'koffi',
    `@koromix/koffi-linux-${architecture}`,
    `@antoniomuso/lz4-napi-linux-${architecture}-gnu`,
  ].filter((name) => !existsSync(join(folder, 'node_modules', name)))
  if (missing.length > 0) throw new Error(`npm could not install ${missing.join(', ')}`)
}

/** Packs the folder `name` of `parent`, and returns the archive's name. */
async function compress(name: string, parent: string): Promise<string> {
  const archive = `${name}.tar.gz`
  const partial = resolve(`${archive}.part`)
  await run('tar', ['-czf', partial, ...OWNED_BY_ROOT, name], parent)
  await writeFile(`${archive}.sha256`, `${hash('sha256', await readFile(partial))}  ${archive}\n`)
  await rename(partial, archive)
  return archive
}
