import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { run } from '../../scripts/pack-try/child.ts'

/** Copies this machine's shared libraries that the programs need into another root folder. */
export async function copyLibraries(programs: readonly string[], root: string): Promise<void> {
  await mkdir(join(root, 'lib'), { recursive: true })
  const libraries = await run('sh', ['-c', 'ldd "$@" || true', 'sh', ...programs], root)
  const paths = [...new Set(libraries.match(/\/\S+(?= \()/g))]
  await run('cp', ['-L', '--parents', ...paths, root], root)
  // That root has no ld.so.cache, by which this machine may find libraries in other folders.
  await run('cp', ['-L', ...paths, join(root, 'lib')], root)
}
