import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { packageRoot } from '../package-root.ts'
import { install, run } from './child.ts'

/** Nothing else may be in the tarball. */
const SHIPPED = [
  /^(package\.json|(\w+\/)*README(\.zh-CN)?\.md|(CHANGELOG|SECURITY)\.md|LICENSE|NOTICE)$/,
  /^(docs|deploy|bench\/results|net\/console\/assets)\//,
  // Types, bundles, two launchers, the modules for browsers, and the gRPC protocol.
  /^dist\/(types\/|.*\bbundle\b|net\/cli\/.*main\.js$|.*\/(page|text)\/.*\.js$|.*\.proto$)/,
]

interface PackReport {
  readonly filename: string
  readonly files: readonly { readonly path: string }[]
}

/** Packs the repository and installs the tarball in `folder`, as a user's project would. */
export async function installPackage(folder: string): Promise<void> {
  const flags = ['pack', '--ignore-scripts', '--json', '--pack-destination', folder]
  const reports = JSON.parse(await run('npm', flags, packageRoot)) as PackReport[]
  const report = reports[0]
  if (report === undefined) throw new Error('npm pack reported no package')
  const strange = report.files.filter(({ path }) => !SHIPPED.some((rule) => rule.test(path)))
  if (strange.length > 0) {
    throw new Error(`unexpected files:\n${strange.map(({ path }) => path).join('\n')}`)
  }
  if (!report.files.some(({ path }) => path === 'NOTICE')) throw new Error('NOTICE is not packed')
  await writeFile(join(folder, 'package.json'), '{ "private": true, "type": "module" }\n')
  const tarball = join(folder, report.filename)
  await install(['--omit=dev', tarball], folder)
}
