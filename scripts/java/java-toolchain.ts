import { execFile } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { packageRoot } from '../package-root.ts'

const run = promisify(execFile)

/** Maven fetches 163 jars. */
const MAVEN_TIMEOUT_MS = 600_000
const JAVAC_TIMEOUT_MS = 120_000
const ARCHIVE_TIMEOUT_MS = 600_000
const MAX_OUTPUT_BYTES = 16 * 1024 * 1024

const SOURCES = join(packageRoot, 'test/interop/java')
const CACHE = join(packageRoot, 'node_modules/.cache/agena/java')

/** Compiled Java programs and the jars that they need. */
export interface JavaToolchain {
  /** Every jar of Apache RocketMQ, our compiled programs, and their resources. */
  readonly classPath: string
  /** Archive of parsed classes, see {@link archiveClasses}. @default none */
  readonly classArchive?: string
}

/** The commands that the Java programs need and that are not in PATH. */
export async function missingJavaTools(): Promise<readonly string[]> {
  const folders = (process.env['PATH'] ?? '').split(delimiter)
  return ['java', 'javac', 'mvn'].filter(
    (tool) => !folders.some((folder) => folder !== '' && existsSync(join(folder, tool))),
  )
}

/** Fetches the jars with Maven and compiles our Java programs, unless nothing has changed. */
export async function resolveJavaToolchain(): Promise<JavaToolchain> {
  await mkdir(CACHE, { recursive: true })
  const jars = await resolveJars()
  const classes = await compileJava(join(SOURCES, 'src'), jars)
  // An archive holds only for a class path that starts with its jars.
  const classPath = [jars, classes, join(SOURCES, 'resources')].join(delimiter)
  const classArchive = archivePathOf(jars)
  return existsSync(classArchive) ? { classPath, classArchive } : { classPath }
}

/**
 * Parses and verifies classes once for all later JVMs, which saves 40 % of a broker's start.
 * @param lists files that JVMs have written with `-XX:DumpLoadedClassList`
 */
export async function archiveClasses(lists: readonly string[]): Promise<void> {
  const jars = await resolveJars()
  const texts = await Promise.all(lists.map((path) => readFile(path, 'utf8')))
  // Each list numbers its classes, and a killed JVM may leave half a line.
  const lines = texts.flatMap((text) => text.split('\n').slice(0, -1))
  const names = new Set(lines.map((line) => line.replace(/ id: \d+.*/, '')))
  const fresh = `${archivePathOf(jars)}.${randomUUID()}`
  await writeFile(`${fresh}.txt`, `${[...names].join('\n')}\n`)
  const files = [`-XX:SharedClassListFile=${fresh}.txt`, `-XX:SharedArchiveFile=${fresh}`]
  await run('java', ['-Xshare:dump', ...files, '-cp', jars], {
    timeout: ARCHIVE_TIMEOUT_MS,
    maxBuffer: MAX_OUTPUT_BYTES,
  })
  await rm(`${fresh}.txt`)
  await rename(fresh, archivePathOf(jars))
}

function archivePathOf(jars: string): string {
  return join(CACHE, `archive-${hashOf([jars])}.jsa`)
}

/** Class path with the dependencies of a Maven project. @param pom @default Apache RocketMQ's */
export async function resolveJars(pom = join(SOURCES, 'pom.xml')): Promise<string> {
  const cached = join(CACHE, `jars-${hashOf([await readFile(pom)])}.txt`)
  if (existsSync(cached)) {
    const jars = await readFile(cached, 'utf8')
    if (jars.split(delimiter).every((jar) => existsSync(jar))) return jars
  }
  await mkdir(CACHE, { recursive: true })
  // Tests share a process, and may resolve the same project at the same time.
  const fresh = `${cached}.${randomUUID()}`
  await run(
    'mvn',
    ['-q', '-B', '-f', pom, 'dependency:build-classpath', `-Dmdep.outputFile=${fresh}`],
    { timeout: MAVEN_TIMEOUT_MS, maxBuffer: MAX_OUTPUT_BYTES },
  )
  const jars = (await readFile(fresh, 'utf8')).trim()
  await writeFile(fresh, jars)
  await rename(fresh, cached)
  return jars
}

/** Compiles into a folder named after the hash of the sources, so an existing folder is current. */
export async function compileJava(
  folder: string,
  jars: string,
  flags: readonly string[] = [],
): Promise<string> {
  const sources = await javaSources(folder)
  const texts = await Promise.all(sources.map((path) => readFile(path)))
  const classes = join(CACHE, `classes-${hashOf([jars, ...flags, ...texts])}`)
  if (existsSync(classes)) return classes
  const fresh = `${classes}.${randomUUID()}`
  await run(
    'javac',
    ['-nowarn', '-encoding', 'UTF-8', ...flags, '-d', fresh, '-cp', jars, ...sources],
    {
      timeout: JAVAC_TIMEOUT_MS,
      maxBuffer: MAX_OUTPUT_BYTES,
    },
  )
  try {
    await rename(fresh, classes)
  } catch (error) {
    // Another test has compiled the same sources meanwhile.
    if (!existsSync(classes)) throw error
    await rm(fresh, { recursive: true })
  }
  return classes
}

async function javaSources(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { recursive: true })
  return entries
    .filter((entry) => entry.endsWith('.java'))
    .sort()
    .map((entry) => join(folder, entry))
}

function hashOf(parts: readonly (string | Buffer)[]): string {
  const hash = createHash('sha256')
  for (const part of parts) hash.update(part)
  return hash.digest('hex').slice(0, 16)
}
