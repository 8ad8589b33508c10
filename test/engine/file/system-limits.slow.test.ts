/** Real programs, with Node's answers changed to those of another system or runtime. */
import { execFileSync } from 'node:child_process'
import { statfsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { fileAccess } from '../../../engine/file/file-access.ts'
import { diskSpace } from '../../../engine/file/plain-calls.ts'

/** Prints `expression`, which has the exports of `module` as `it`, under `ulimit -n 1000`. */
function evaluate(disguise: string, module: string, expression: string): string {
  const program = `
    import fs from 'node:fs'
    import { syncBuiltinESMExports } from 'node:module'
    ${disguise}
    syncBuiltinESMExports()
    const it = await import('${new URL(`../../../${module}.js`, import.meta.url).href}')
    console.log(String(${expression}))
    process.exit()`
  const node = [process.execPath, '--input-type=module', '-e', program]
  const words = ['-c', 'ulimit -n 1000 && exec "$@"', 'sh', ...node]
  return execFileSync('sh', words, { encoding: 'utf8' }).trim()
}

test.runIf(fileAccess() === 'native')('the size of transfers does not inflate a disk', () => {
  const stats = statfsSync('.')
  const { totalBytes } = diskSpace('.')
  expect(diskSpace('.', Object.assign(stats, { bsize: MIB })).totalBytes).toBe(totalBytes)
})

test.each([
  ['linux', '100'],
  ['win32', '65536'],
])('without /proc, a port on %s accepts %s connections', (platform, count) => {
  const disguise = `fs.existsSync = () => false
    Object.defineProperty(process, 'platform', { value: '${platform}' })`
  const limit = "it.openFilesMax('connections')"
  expect(evaluate(disguise, 'engine/base/host', limit)).toBe(count)
})

test.each(['Bun', 'Deno'])('a broker rejects %s by name', (name) => {
  const disguise = `process.versions.${name.toLowerCase()} = '2.0.0'`
  const start = 'await it.startStandalone({ temporary: true }).catch((error) => error)'
  expect(evaluate(disguise, 'net/bundle/broker', start)).toContain(`do not run on ${name} 2.0.0`)
})
