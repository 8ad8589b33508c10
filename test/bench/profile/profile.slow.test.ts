/** Profiles a broker for a moment, as `npm run bench:profile` does, with the profiler of V8. */
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { packageRoot } from '../../../scripts/package-root.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const run = promisify(execFile)

test('a profile has a flame graph of each busy thread, and names functions', async () => {
  using folder = temporaryFolder('profile')
  const flags = ['--profiler', 'v8', '--out', folder.path, '--duration', '1s', '--warmup', '0s']
  const program = join(packageRoot, 'dist/bench/profile.js')
  const { stdout } = await run(process.execPath, [program, 'send', ...flags, '--quiet'])
  expect(stdout).toMatch(/^event loop +\d+\.\d % .* \d+ %/m)
  expect(readdirSync(folder.path)).toEqual(expect.arrayContaining(['event-loop.svg', 'reput.svg']))
  const svg = readFileSync(join(folder.path, 'event-loop.svg'), 'utf8')
  expect(svg).toMatch(/<title>[^<]+\nnet\/broker\/[^<]+\.ts:\d+<\/title>/)
})
