/** Installs Apache's gRPC clients apart from Agena's packages, and starts a program with each. */
import { execFile } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { copyFile, mkdir, readFile, realpath, rename, rm } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { JavaProcess } from '../../../scripts/java/java-process.ts'
import { compileJava, resolveJars } from '../../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { PeerProcess } from '../../../scripts/peer-process.ts'
import type { LineProcess } from '../request-channel.ts'

const run = promisify(execFile)

export const GRPC_SOURCES = join(packageRoot, 'test/interop/grpc')
const PYTHON_LAUNCHER = join(GRPC_SOURCES, 'python/offline.py')
const CACHE = join(packageRoot, 'node_modules/.cache/agena/grpc-clients')
const INSTALL_TIMEOUT_MS = 300_000

export const languages = ['Java', 'Node', 'Python'] as const
export type Language = (typeof languages)[number]

export interface ClientProcess extends LineProcess {
  kill(): Promise<void>
}

/** Path of Python's interpreter, if it has pip. A launcher such as pyenv's needs the real home. */
const python = await run('python3', ['-c', 'import pip, sys; print(sys.executable)']).then(
  ({ stdout }) => stdout.trim(),
  () => undefined,
)

/** The reason why a client cannot run on this machine, if any. */
export function obstacleOf(language: Language): string | undefined {
  return language === 'Python' && python === undefined ? 'no python3 with pip' : undefined
}

/** @param caPath issuer that the Node and Python clients trust. Java's accepts any certificate. */
export async function startClientProcess(
  language: Language,
  scratch: string,
  caPath: string,
): Promise<ClientProcess> {
  await mkdir(scratch, { recursive: true })
  if (language === 'Java') return startJava(scratch)
  const env = { GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: caPath }
  const place = { scratch, logName: 'peer.log' }
  if (language === 'Node') {
    const words = [join(import.meta.dirname, 'node-peer.js'), await installNodeClient()]
    return new PeerProcess({ command: process.execPath, arguments: words, env, ...place })
  }
  return new PeerProcess({
    command: python!,
    arguments: [PYTHON_LAUNCHER, join(GRPC_SOURCES, 'python/peer.py')],
    env: { ...env, PYTHONPATH: await installPythonClient() },
    ...place,
  })
}

/** Runs a program with the Python client to its end, and returns its output. */
export async function runPython(words: string[], home: string, timeoutMs: number): Promise<string> {
  const env = { HOME: home, PYTHONPATH: await installPythonClient() }
  return (await run(python!, [PYTHON_LAUNCHER, ...words], { env, timeout: timeoutMs })).stdout
}

/** The oldest client lacks recalls and priorities, so the program is compiled with the newest. */
export async function startJava(
  scratch: string,
  version: 'oldest' | 'newest' = 'newest',
): Promise<ClientProcess> {
  const jars = await resolveJars(join(GRPC_SOURCES, 'java/pom.xml'))
  const classes = await compileJava(join(GRPC_SOURCES, 'java/src'), jars)
  const program = { mainClass: 'agena.grpc.ClientPeer', scratch, hasInput: true }
  const own =
    version === 'newest' ? jars : await resolveJars(join(GRPC_SOURCES, 'java/oldest-pom.xml'))
  return new JavaProcess({ classPath: [classes, own].join(delimiter) }, program)
}

/** Fetches the Java and Node clients, for a program that will run without the machine's network. */
export async function fetchClients(): Promise<void> {
  await resolveJars(join(GRPC_SOURCES, 'java/pom.xml'))
  await installNodeClient()
}

function installNodeClient(): Promise<string> {
  return installOnce('node/package-lock.json', async (folder) => {
    for (const name of ['package.json', 'package-lock.json']) {
      await copyFile(join(GRPC_SOURCES, 'node', name), join(folder, name))
    }
    // npm takes a prefix with a symbolic link for a linked package.
    const prefix = await realpath(folder)
    const words = ['ci', '--prefix', prefix, '--ignore-scripts', '--no-audit', '--no-fund']
    await run('npm', words, { cwd: folder, timeout: INSTALL_TIMEOUT_MS })
  })
}

export function installPythonClient(): Promise<string> {
  const list = 'python/requirements.txt'
  return installOnce(list, async (folder) => {
    const words = [
      'install',
      '--no-deps',
      '--no-compile',
      '--target',
      folder,
      '-r',
      join(GRPC_SOURCES, list),
    ]
    await run(python!, ['-m', 'pip', ...words], { timeout: INSTALL_TIMEOUT_MS })
  })
}

/** Installs into a folder named after the package list's hash, so an existing one is current. */
async function installOnce(
  packageList: string,
  install: (folder: string) => Promise<void>,
): Promise<string> {
  const hash = createHash('sha256').update(await readFile(join(GRPC_SOURCES, packageList)))
  const folder = join(CACHE, hash.digest('hex').slice(0, 16))
  if (existsSync(folder)) return folder
  const fresh = `${folder}.${randomUUID()}`
  await mkdir(fresh, { recursive: true })
  try {
    await install(fresh)
    await rename(fresh, folder).catch((error: unknown) => {
      // Another test may have been faster.
      if (!existsSync(folder)) throw error
    })
  } finally {
    await rm(fresh, { recursive: true, force: true })
  }
  return folder
}
