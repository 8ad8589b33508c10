import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { packageRoot } from '../package-root.ts'
import { install, run } from './child.ts'

/** Installs the last commit with `npm install git+URL`, which compiles it, and runs its command. */
export async function checkGitInstall(folder: string): Promise<void> {
  const project = join(folder, 'from-git')
  await mkdir(project)
  await writeFile(join(project, 'package.json'), '{ "private": true }\n')
  const source = `git+${pathToFileURL(packageRoot).href}`
  await install([source], project)
  const version = (await run('npx', ['agena', '--version'], project)).trim()
  if (!/^\d+\.\d+\.\d+/.test(version)) throw new Error(`agena --version says ${version}`)
}
