import { readdirSync, readFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { explore } from '../../scripts/explore/exploration.ts'
import { chooseTrials } from '../../scripts/explore/trials.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'

async function run(kinds: readonly string[][], end = new AbortController().signal) {
  const folder = temporaryFolder()
  vi.stubEnv('TMPDIR', folder.path)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    folder[Symbol.dispose]()
  })
  const lines: string[] = []
  const trials = kinds.map((commands) => commands.values())
  const exitCode = await explore(trials, end, (line) => lines.push(line))
  return { exitCode, lines, keptCount: readdirSync(folder.path).length }
}

test.each([
  ['bytes-map', /^AGENA_ROTATION=\d+ npm test -- engine\/base\/bytes-map.test$/],
  ['stream-model', /^AGENA_ROTATION=\d+ npm run test:slow -- /],
  ['crash/corruption', /^AGENA_ROTATION=\d+ npm run test:crash -- /],
  ['mutants', /^npm run suite -- mutants [\w-]+$/],
  ['long', /^npm run test:interop -- \S+\.long\.test --long$/],
])('selects the trials of %s', (part, command) => {
  const first = chooseTrials([part]).flatMap((trials) => trials.next().value ?? [])
  expect(first).toEqual([expect.stringMatching(command)])
})

test('runs a real test with a new seed', async () => {
  const [seeds] = chooseTrials(['due-heap'])
  const { exitCode, lines } = await run([[seeds!.next().value]])
  expect([exitCode, lines.at(-1)]).toEqual([0, '1 passed, 0 failed, 0 skipped, 0 unfinished'])
})

test('rejects a test that has no seed to vary', () => {
  expect(() => chooseTrials(['long', 'topic-entries'])).toThrow('no trial matches topic-entries')
})

test('continues after a failure, keeps its output, and prints how to repeat it', async () => {
  const failing = 'echo lost; exit 1'
  const { exitCode, lines, keptCount } = await run([[failing, 'true'], ['echo " Tests 2 skipped"']])
  expect([exitCode, keptCount]).toEqual([1, 1])
  expect(lines.at(-1)).toBe('1 passed, 1 failed, 1 skipped, 0 unfinished')
  const [, log, command] = /see (.*)\n +repeat it with: (.*)/.exec(lines.at(-2)!)!
  expect([readFileSync(log!, 'utf8'), command]).toEqual(['lost\n', failing])
})

test('ends with its budget, and does not pass without a finished trial', async () => {
  const { exitCode, lines, keptCount } = await run([['sleep 600', 'true']], AbortSignal.timeout(50))
  expect([exitCode, keptCount]).toEqual([1, 0])
  expect(lines.at(-1)).toBe('0 passed, 0 failed, 0 skipped, 1 unfinished')
})
