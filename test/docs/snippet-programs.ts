import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { transform } from 'esbuild'
import { packageRoot } from '../../scripts/package-root.ts'

/** The name server's address in the manual. */
export const ADDRESS = '127.0.0.1:9876'
/** The loader of `npx tsx`. Without npx in between, signals reach the program, as with Ctrl+C. */
export const RUNNER = pathToFileURL(join(packageRoot, 'node_modules/tsx/dist/loader.mjs')).href

/**
 * Writes a program as the JavaScript that tsx makes of it. The loader of tsx costs a second for
 * each thread of the program.
 */
export async function writeCompiled(path: string, code: string): Promise<void> {
  const target = `node${process.versions.node}`
  writeFileSync(path, (await transform(code, { loader: 'ts', target })).code)
}

/** Makes the packages that the manual's programs import available in `folder`. */
export function linkPackages(folder: string): void {
  const modules = join(folder, 'node_modules')
  mkdirSync(modules)
  symlinkSync(packageRoot, join(modules, 'agena'))
  for (const name of ['@opentelemetry', '@types', 'ioredis', 'mysql2', 'pg']) {
    symlinkSync(join(packageRoot, 'node_modules', name), join(modules, name))
  }
}
