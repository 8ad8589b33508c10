import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { brokenLinks } from '../broken-links.ts'

/** Fails when a relative link in the package's pages leads to a file outside of the package. */
export async function checkLinks(folder: string): Promise<void> {
  const broken = await brokenLinks(join(folder, 'node_modules/agena'))
  if (broken.length > 0) throw new Error(`links lead nowhere:\n${broken.join('\n')}`)
}

/** Imports, and the URLs of scripts except those that stand for `import.meta.url`. */
const REFERENCE = /(?:from |import[ (]|new URL\((?![^)]*\)\.href[).]))["'](\.[^"']*\.[jt]s)["']/g

/** Fails when shipped code or types refer to a module that is not shipped. */
export async function checkModules(folder: string): Promise<void> {
  const dist = join(folder, 'node_modules/agena/dist')
  const missing: string[] = []
  for (const name of await readdir(dist, { recursive: true })) {
    if (!/\.[jt]s$/.test(name)) continue
    for (const [, path] of (await readFile(join(dist, name), 'utf8')).matchAll(REFERENCE)) {
      const target = name.endsWith('.ts') ? path!.replace(/\.[jt]s$/, '.d.ts') : path!
      if (!existsSync(join(dist, dirname(name), target))) missing.push(`${name}: ${path}`)
    }
  }
  if (missing.length > 0) throw new Error(`modules are not shipped:\n${missing.join('\n')}`)
}
