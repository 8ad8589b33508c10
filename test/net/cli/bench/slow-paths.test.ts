import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { slowPathsOf, slowPathsOrWarn } from '../../../../net/cli/bench/host/slow-paths.ts'
import { lyingHints } from '../../../helpers/lying-hints.ts'
import { isPortableRun } from '../../../helpers/portable-run.ts'
import { SeededRandom } from '../../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

test('names what a host lacks, and leaves no file', () => {
  using folder = temporaryFolder('slow-paths')
  using _hints = lyingHints(new SeededRandom(), 'not in memory')
  const names = slowPathsOf(folder.path).map(({ name }) => name)
  expect(names).toContain(isPortableRun ? 'native file access' : 'mincore')
  expect(names).not.toContain('RWF_NOWAIT')
  expect(readdirSync(folder.path)).toEqual([])
})

test('a folder in which the probe fails gives a warning', () => {
  using folder = temporaryFolder('slow-paths')
  const warnings: string[] = []
  slowPathsOrWarn(join(folder.path, 'missing'), (text) => void warnings.push(text))
  // The portable mode needs no probe.
  expect(warnings).toEqual(isPortableRun ? [] : [expect.stringContaining('ENOENT')])
})
