/**
 * Runs the mixed load of the soak test until each part has done some work, and counts all messages.
 * With `--long` it runs for ten minutes, and memory, descriptors, mappings, timers and connections
 * must not grow.
 */
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { AgenaProcess } from '../helpers/agena-process.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { SeededRandom } from '../helpers/seeded-random.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { type Counts, runSoak } from '../soak/soak.ts'

const MAIN = fileURLToPath(new URL('../soak/main.js', import.meta.url))
const DURATION_MS_MAX = 300_000
const COUNTS_MIN = { mixed: 1_000, news: 50, topics: 4, queries: 6, members: 3, clients: 8 }
const TIMEOUT_MS = 900_000

function tooRare(counts: Counts): string[] {
  return Object.entries(COUNTS_MIN).flatMap(([name, min]) =>
    (counts[name] ?? 0) < min ? name : [],
  )
}

test.skipIf(isLong)('mixed load loses no message', { timeout: TIMEOUT_MS }, async () => {
  const random = new SeededRandom()
  console.log(`seed ${random.seed}`)
  using folder = temporaryFolder('soak')
  const { counts, problems } = await runSoak({
    durationMs: DURATION_MS_MAX,
    isEnough: (sofar) => tooRare(sofar).length === 0,
    sampleEveryMs: 2_000,
    random,
    folder: folder.path,
  })
  expect(problems, `seed ${random.seed}`).toEqual([])
  console.log(counts)
  expect(tooRare(counts)).toEqual([])
  expect(counts['repeats']).toBeLessThan(counts['mixed'] ?? 0)
})

test.runIf(isLong)('mixed load leaks nothing', { timeout: TIMEOUT_MS }, async () => {
  await using soak = new AgenaProcess([], { module: MAIN })
  const { exitCode, stdout, stderr } = await soak.ended
  console.log(stdout)
  expect(exitCode, stdout + stderr).toBe(0)
})
