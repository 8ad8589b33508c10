/** Profiles a broker for a moment, as `npm run bench -- profile` does, with the profiler of V8. */
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, test, vi } from 'vitest'
import { type ProfileRequest, runProfileCommand } from '../../bench/profile-command.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'

test('the event loop and the other threads have profiles with their functions', async () => {
  using folder = temporaryFolder('profile')
  const flags = ['--profiler', 'v8', '--out', folder.path, '--duration', '1s', '--warmup', '0s']
  const program = join(packageRoot, 'dist/bench/profile.js')
  await promisify(execFile)(process.execPath, [program, 'send', ...flags, '--quiet'])
  const texts = readdirSync(folder.path).map((name) =>
    readFileSync(join(folder.path, name), 'utf8'),
  )
  expect(texts.filter((text) => text.includes('"functionName":"reputStep"'))).toHaveLength(1)
  expect(texts.length).toBeGreaterThan(1)
})

describe('the command line', () => {
  const parse = async (...words: string[]): Promise<ProfileRequest> => {
    const run = vi.fn<(request: ProfileRequest) => Promise<void>>(() => Promise.resolve())
    await runProfileCommand(words, run)
    return run.mock.lastCall![0]
  }

  test('passes the flags of the load on, but not its own', async () => {
    const own = ['--profiler', 'v8', '--out=here', '--set', 'a=b']
    expect(await parse('batch', ...own, '--size', '1KiB', '--warmup', '3s')).toEqual({
      benchmark: 'send',
      flags: ['--batch', '32', '--size', '1KiB', '--warmup', '3s'],
      warmupMs: 3000,
      fillFlags: undefined,
      settings: ['a=b'],
      profiler: 'v8',
      folder: 'here',
    })
  })

  test('stores messages before a load that reads them', async () => {
    const { benchmark, flags, fillFlags } = await parse('pull', '--size', '1KiB', '--pull', '8')
    expect([benchmark, flags]).toEqual(['consume', ['--pull', '8']])
    expect(fillFlags?.slice(0, 3)).toEqual(['--mix=realistic', '--queues=8', '--size=1024'])
    expect((await parse('pull', '-t', 'Mine')).fillFlags).toContain('--topic=Mine')
  })
})
