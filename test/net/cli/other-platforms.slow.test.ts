/** Commands as on macOS and Windows, see `test/portable/imitation.ts`. */
import { expect, test } from 'vitest'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SMALL = ['--set', 'mappedFileSizeCommitLog=1048576', '--set', 'maxIndexNum=1000']

function on(system: string): { readonly NODE_OPTIONS: string } {
  const imitation = new URL(`../../portable/imitation.js?${system}`, import.meta.url)
  return { NODE_OPTIONS: `--import=${imitation.href}` }
}

test.each(['darwin', 'win32'])('a broker on %s keeps a message through a kill', async (system) => {
  using folder = temporaryFolder()
  const env = on(system)
  const ports = ['--broker-port', '0', '--namesrv-port', '0']
  const words = ['standalone', ...ports, ...SMALL, '--data', folder.path]
  await using first = new AgenaProcess(words, { env })
  const names = ['-n', (await first.ready())['namesrv']!]
  const sent = await runAgena(['produce', '-t', 'Greetings', ...names], { env, input: 'hello\n' })
  expect(sent.exitCode, sent.stderr).toBe(0)
  expect((await runAgena(words, { env })).stderr).toContain('STORE_LOCKED')
  const inspect = async () => {
    const { stdout } = await runAgena(['store', 'inspect', folder.path, '--json'], { env })
    return JSON.stringify(JSON.parse(stdout))
  }
  expect(await inspect()).toContain('"state":"held"')
  await first.stop('SIGKILL')
  await using second = new AgenaProcess(words, { env })
  await second.ready()
  expect((await second.stop()).exitCode).toBe(0)
  const stopped = await inspect()
  expect(stopped).toContain('"state":"free"')
  expect(stopped).toContain('Greetings')
})

test('bench run says that it needs Linux', async () => {
  const { stderr } = await runAgena(['bench', 'run'], { env: on('darwin') })
  expect(stderr).toContain('LOAD_PLATFORM_UNSUPPORTED')
})
