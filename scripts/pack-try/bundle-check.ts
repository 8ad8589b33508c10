import { copyFile, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { build } from 'esbuild'
import { Child, install, run } from './child.ts'

const READY_LIMIT_MS = 30_000
const ENTRY = 'service.mjs'
const EXTENSIONS = { esm: 'mjs', cjs: 'cjs' } as const

/** Prints the result of a send with each compression, and of an admin request. */
const PROGRAM = `
import { Producer } from 'agena'
import { AdminClient } from 'agena/admin'

async function main(nameServers) {
  for (const compressType of ['zlib', 'lz4']) {
    const options = { nameServers, group: 'bundled', compressType, sendTimeoutMs: 20000 }
    const producer = await Producer.start(options)
    const sent = producer.send({ topic: 'Bundled', body: 'x'.repeat(10000) })
    console.log(await sent.then(({ status }) => status, ({ code }) => code))
    await producer.close()
  }
  const admin = new AdminClient({ nameServers })
  console.log((await admin.masters()).length)
  await admin.close()
}
main([process.argv[2]])
`

const SERVER = `
import { startStandalone } from 'agena/broker'
const options = { temporary: true, dataDirectory: 'bundle-data' }
console.log('at', (await startStandalone(options)).nameServerAddress)
`

/**
 * Bundles a client with the defaults of esbuild and webpack for Node.js. A bundle runs without
 * `node_modules`, and finds LZ4 where there is one.
 */
export async function checkBundle(folder: string): Promise<void> {
  const alone = await mkdtemp(join(tmpdir(), 'agena-bundle-'))
  await writeFile(join(folder, 'server.mjs'), SERVER)
  const server = new Child('node', ['server.mjs'], folder)
  try {
    const [, address = ''] = await server.waitFor(/^at (\S+)$/m, READY_LIMIT_MS)
    await writeFile(join(folder, ENTRY), PROGRAM)
    const bundles = [byEsbuild(folder, 'esm'), byEsbuild(folder, 'cjs'), byWebpack(folder)]
    for (const name of await Promise.all(bundles)) {
      await copyFile(join(folder, name), join(alone, name))
      await expectOutput([name, address], alone, 'SEND_OK CLIENT_PACKAGE_MISSING 1')
      await expectOutput([name, address], folder, 'SEND_OK SEND_OK 1')
    }
  } finally {
    server.kill()
    await server.exit(READY_LIMIT_MS)
    await rm(alone, { recursive: true, force: true })
  }
}

async function byEsbuild(folder: string, format: 'esm' | 'cjs'): Promise<string> {
  const name = `bundle.${EXTENSIONS[format]}`
  const files = { entryPoints: [join(folder, ENTRY)], outfile: join(folder, name) }
  const { warnings } = await build({ ...files, format, bundle: true, platform: 'node' })
  if (warnings.length > 0) throw new Error(`esbuild warns: ${warnings[0]?.text}`)
  return name
}

async function byWebpack(folder: string): Promise<string> {
  const name = 'webpack.cjs'
  await install(['--prefix', 'bundler', '--ignore-scripts', 'webpack@5', 'webpack-cli@6'], folder)
  const options = ['--mode=production', '--target=node', '--fail-on-warnings']
  const files = [`--entry=./${ENTRY}`, '--output-path=.', `--output-filename=${name}`]
  await run('node', ['bundler/node_modules/webpack/bin/webpack.js', ...options, ...files], folder)
  return name
}

async function expectOutput(words: string[], folder: string, expected: string): Promise<void> {
  const printed = (await run('node', words, folder)).trim().replaceAll('\n', ' ')
  if (printed !== expected) throw new Error(`${words[0]} prints ${printed}, not ${expected}`)
}
