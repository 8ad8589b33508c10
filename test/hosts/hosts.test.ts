/**
 * The installed package on other kernels and platforms, all emulated. Each host reads stores that
 * this machine has filled, is killed while it writes with sync flush, and recovers.
 */
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../../scripts/pack-try/child.ts'
import { installPackage } from '../../scripts/pack-try/install-package.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import type { Host } from './host.ts'
import { type Guest, linuxGuest, whyNoGuest } from './linux-guest.ts'
import { armHost, whyNoArm } from './other-platforms.ts'

const GUESTS: Readonly<Record<string, Guest>> = {
  '5.10': { suite: 'bullseye', fileSystem: 'ext4', cores: 1 },
  '6.1': { suite: 'bookworm', fileSystem: 'xfs', cores: 4, memoryLimitMib: 768 },
}
const ACKNOWLEDGED_COUNT_MIN = 50

const project = temporaryFolder('hosts')

beforeAll(async () => {
  await installPackage(project.path)
  await build({
    entryPoints: [fileURLToPath(new URL('workload-main.js', import.meta.url))],
    outfile: join(project.path, 'workload.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
  })
  await run(process.execPath, ['workload.mjs', 'stores', 'fill'], project.path)
})
afterAll(() => project[Symbol.dispose]())

for (const [kernel, guest] of Object.entries(GUESTS)) {
  const { fileSystem, cores, memoryLimitMib } = guest
  const why = whyNoGuest(guest)
  test.skipIf(why).concurrent(`Linux ${kernel} on ${fileSystem}${why}`, async () => {
    using folder = temporaryFolder('guest')
    const { host, reads } = await exercise(await linuxGuest(guest, project.path, folder.path))
    const memoryMib = memoryLimitMib ?? expect.any(Number)
    expect(host).toEqual({ system: 'linux-x64', kernel, fileAccess: 'native', cores, memoryMib })
    expect(reads).toEqual(reads.map(() => ({ hasReadDisk: true })))
  })
}

test.skipIf(whyNoArm()).concurrent(`Linux on arm64${whyNoArm()}`, async () => {
  using folder = temporaryFolder('arm')
  const { host } = await exercise(await armHost(project.path, folder.path))
  expect(host).toMatchObject({ system: 'linux-arm64', fileAccess: 'native' })
})

/** The workload compares the messages itself, and ends at the first difference. */
async function exercise(host: Host): Promise<{ host: unknown; reads: unknown[] }> {
  await using first = host.start('read')
  const seen = { host: await first.report('host'), reads: [] as unknown[] }
  for (const way of ['Pull', 'Pop', 'Key', 'Stream']) seen.reads.push(await first.report(way))
  await first.report('acknowledged', ACKNOWLEDGED_COUNT_MIN)
  await first.kill()
  await using second = host.start('recover', `${first.reports('acknowledged').length}`)
  await second.report('finished')
  return seen
}
