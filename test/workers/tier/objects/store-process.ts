import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { packageRoot } from '../../../../scripts/package-root.ts'
import type { TierAccess } from '../../../../workers/tier/object-store.ts'

const MODULE = pathToFileURL(join(packageRoot, 'dist/workers/tier/objects/open-objects.js'))

/** Arguments for Node that run `code` with an open `store`. */
export function storeProgram(access: TierAccess, code: string, options = {}): string[] {
  const start = `import { openObjects } from ${JSON.stringify(MODULE)}
    const store = openObjects(${JSON.stringify(access)}, ${JSON.stringify(options)})`
  return ['--input-type=module', '--eval', `${start};${code}`]
}
