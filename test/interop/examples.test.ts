/** The manual's examples for Apache's clients print what `docs/examples/README.md` shows. */
import { readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { expect, test } from 'vitest'
import { startStandalone } from '../../net/standalone/index.ts'
import { JavaProcess } from '../../scripts/java/java-process.ts'
import { compileJava, resolveJars } from '../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { EXAMPLES, exampleCommands, shownBy } from '../docs/snippets.ts'
import { runAgena } from '../helpers/agena-process.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { obstacleOf, runPython } from './grpc/client-programs.ts'
import { describeWithJava } from './lane.ts'

/** Includes the downloads of Maven and pip. */
const OPTIONS = { timeout: 600_000 }
const RUN_TIMEOUT_MS = 120_000

describeWithJava('the Spring Boot example', () => {
  test('consumes the steps of a payment in order', OPTIONS, async () => {
    const [createTopic, start] = exampleCommands('Spring Boot')
    const project = join(EXAMPLES, 'spring-boot')
    const jars = await resolveJars(join(project, 'pom.xml'))
    const classes = await compileJava(join(project, 'src/main/java'), jars)
    using home = temporaryFolder('spring-example')
    await using server = await startStandalone({ temporary: true })
    const env = { NAMESRV_ADDR: server.nameServerAddress }
    const words = createTopic!.replace('npx --no-install agena ', '').split(' ')
    expect(await runAgena(words, { env })).toMatchObject({ exitCode: 0 })

    const application = new JavaProcess(
      { classPath: [classes, join(project, 'src/main/resources'), jars].join(delimiter) },
      { mainClass: 'example.PaymentApplication', scratch: home.path, properties: env },
    )
    const shown = shownBy(start!)
    try {
      await application.waitUntil((lines) => lines.includes(shown.at(-1)!), RUN_TIMEOUT_MS)
    } finally {
      await application.kill()
    }
    expect(application.lines).toEqual(shown)
  })
})

test.skipIf(obstacleOf('Python'))('the Python example processes its jobs', OPTIONS, async () => {
  const requirementsIn = (folder: string) =>
    readFileSync(join(folder, 'python/requirements.txt'), 'utf8')
  expect(requirementsIn(join(packageRoot, 'test/interop/grpc'))).toContain(requirementsIn(EXAMPLES))

  const [, start] = exampleCommands('Python')
  using home = temporaryFolder('python-example')
  await using server = await startStandalone({ temporary: true })
  const program = join(packageRoot, start!.split(' ')[1]!)
  const output = await runPython([program, server.grpcAddress!], home.path, RUN_TIMEOUT_MS)
  expect(output.trimEnd().split('\n').sort()).toEqual(shownBy(start!))
})

test.skipIf(obstacleOf('Python'))('the Python example follows a lite topic', OPTIONS, async () => {
  const commands = exampleCommands('Lite topics')
  using home = temporaryFolder('lite-example')
  await using server = await startStandalone({ temporary: true, broker: { enableLmq: true } })
  const env = { NAMESRV_ADDR: server.nameServerAddress }
  for (const command of commands.slice(0, -1)) {
    const words = command.replace('npx --no-install agena ', '').split(' ')
    expect(await runAgena(words, { env })).toMatchObject({ exitCode: 0 })
  }
  const program = join(EXAMPLES, 'python/chats.py')
  const output = await runPython([program, server.grpcAddress!], home.path, RUN_TIMEOUT_MS)
  expect(output.trim().split('\n')).toEqual(shownBy(commands.at(-1)!))
})
