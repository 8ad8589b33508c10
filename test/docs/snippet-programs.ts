import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { packageRoot } from '../../scripts/package-root.ts'

/** The name server's address in the manual. */
export const ADDRESS = '127.0.0.1:9876'

/** Makes the packages that the manual's programs import available in `folder`. */
export function linkPackages(folder: string): void {
  const modules = join(folder, 'node_modules')
  mkdirSync(modules)
  symlinkSync(packageRoot, join(modules, 'agena'))
  for (const name of ['@opentelemetry', '@types', 'ioredis', 'mysql2', 'pg']) {
    symlinkSync(join(packageRoot, 'node_modules', name), join(modules, name))
  }
}
