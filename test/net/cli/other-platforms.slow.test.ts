/** Commands where `process.platform` is not Linux. The system calls are still those of Linux. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { packageRoot } from '../../../scripts/package-root.ts'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

/** koffi chooses its binary by the platform, so it is loaded first. */
function on(platform: string): { readonly NODE_OPTIONS: string } {
  const koffi = pathToFileURL(join(packageRoot, 'node_modules/koffi/index.js'))
  const code = `
    import '${koffi.href}'
    Object.defineProperty(process, 'platform', { value: '${platform}' })`
  return { NODE_OPTIONS: `--import="data:text/javascript,${encodeURIComponent(code)}"` }
}

test.each([
  ['darwin', 'macOS', 'standalone --namesrv-port 0 --broker-port 0'],
  ['win32', 'Windows', 'broker --broker-port 0'],
])('on %s a broker fails with one sentence, and creates nothing', async (platform, name, line) => {
  using folder = temporaryFolder('platform')
  const end = await runAgena(line.split(' '), { cwd: folder.path, env: on(platform) })
  const sentence = `the broker and the store need Linux: on ${name}, run them in a container or VM`
  expect(end.stderr).toBe(`agena: ${sentence} (STORE_PLATFORM_UNSUPPORTED)\n`)
  expect(end.exitCode).toBe(1)
  expect(readdirSync(folder.path)).toEqual([])
})

test('name server, console and clients need no store', async () => {
  const env = on('darwin')
  await using running = await RunningStandalone.start()
  const names = ['-n', running.server.nameServerAddress]
  await using nameServer = new AgenaProcess(['namesrv', '-p', '0'], { env })
  await using web = new AgenaProcess(['console', '-p', '0', ...names], { env })
  const sent = await runAgena(['produce', '-t', 'Greetings', ...names], { env, input: 'hello\n' })
  expect(sent.exitCode, sent.stderr).toBe(0)
  expect(await nameServer.ready()).toHaveProperty('namesrv')
  expect(await web.ready()).toHaveProperty('console')
})
