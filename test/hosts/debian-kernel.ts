/** Downloads Debian's kernels from the mirror that apt uses on this machine. Installs nothing. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { run } from '../../scripts/pack-try/child.ts'
import { packageRoot } from '../../scripts/package-root.ts'

const DOWNLOADS = join(packageRoot, '.cache/hosts')
const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg'

/** Undefined on other systems, and before the first `apt-get update`. */
export function debianMirror(): string | undefined {
  const words = ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian']
  return spawnSync('apt-get', words, { encoding: 'utf8' }).stdout?.match(/\S+/)?.[0]
}

/** @returns a folder with the package's `boot` and `lib/modules` */
export async function debianKernel(suite: string): Promise<string> {
  const kernel = join(DOWNLOADS, `linux-${suite}`)
  if (existsSync(kernel)) return kernel
  await mkdir(DOWNLOADS, { recursive: true })
  const work = await mkdtemp(`${kernel}-`)
  try {
    await run('dpkg', ['--extract', await download(suite, work), 'files'], work)
    await rename(join(work, 'files'), kernel)
  } finally {
    await rm(work, { recursive: true })
  }
  return kernel
}

/** @returns the name of the package's file in `work` */
async function download(suite: string, work: string): Promise<string> {
  await mkdir(join(work, 'lists/partial'), { recursive: true })
  const source = `deb [arch=amd64 signed-by=${KEYRING}] ${debianMirror()} ${suite} main\n`
  await writeFile(join(work, 'sources.list'), source)
  const options = [
    `Dir::Etc::SourceList=${work}/sources.list`,
    'Dir::Etc::SourceParts=-',
    `Dir::State::Lists=${work}/lists`,
    'Dir::State::Status=/dev/null',
    `Dir::Cache=${work}`,
    'Acquire::Languages=none',
    'Acquire::GzipIndexes=false',
  ].flatMap((option) => ['-o', option])
  await run('apt-get', [...options, 'update', '--error-on=any'], work)
  const needs = await run('apt-cache', [...options, 'depends', 'linux-image-cloud-amd64'], work)
  await run('apt-get', [...options, 'download', /linux-image-\d\S+/.exec(needs)![0]], work)
  return (await readdir(work)).find((name) => name.endsWith('.deb'))!
}
