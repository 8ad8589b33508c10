import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'
import {
  archiveClasses,
  missingJavaTools,
  resolveJavaToolchain,
} from '../../scripts/java/java-toolchain.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { startJavaBroker } from './java-peers.ts'
import { JavaToolbox } from './java-toolbox.ts'

declare module 'vitest' {
  interface ProvidedContext {
    /** Folder for the files of JVMs that outlive a test file. */
    readonly toolboxHomes: string
  }
}

/** Runs before all test files. Returns the function that runs after them. */
export async function setup(project: TestProject): Promise<() => void> {
  if ((await missingJavaTools()).length === 0) await prepareClasses()
  const homes = temporaryFolder('toolboxes')
  project.provide('toolboxHomes', homes.path)
  return () => homes[Symbol.dispose]()
}

/** Runs Maven and javac, and archives the classes that most test files load. */
async function prepareClasses(): Promise<void> {
  const { classArchive } = await resolveJavaToolchain()
  if (classArchive !== undefined) return
  using lists = temporaryFolder('class-lists')
  const before = process.env['JAVA_TOOL_OPTIONS'] ?? ''
  process.env['JAVA_TOOL_OPTIONS'] = `${before} -XX:DumpLoadedClassList=${lists.path}/%p.txt`
  try {
    await useBrokerAndClients()
  } catch (error) {
    console.warn('archiving only the classes that were loaded before this error:', error)
  } finally {
    process.env['JAVA_TOOL_OPTIONS'] = before
    if (before === '') delete process.env['JAVA_TOOL_OPTIONS']
  }
  await archiveClasses((await readdir(lists.path)).map((name) => join(lists.path, name)))
}

/** The results do not matter, only the classes that it takes to get them. */
async function useBrokerAndClients(): Promise<void> {
  using scratch = temporaryFolder('class-use')
  const cluster = await startJavaBroker({ scratch: scratch.path })
  const { nameServer, broker } = cluster
  try {
    await using toolbox = await JavaToolbox.start(scratch.path)
    const place = { nameServer, group: 'G', topic: 'T' }
    await toolbox.admin('updateTopic', '-n', nameServer, '-b', broker, '-t', place.topic)
    await toolbox.admin('clusterList', '-n', nameServer)
    await toolbox.produce({ ...place, mode: 'sync', messages: [{ body: 'first' }] })
    const { consumer = '' } = await toolbox.startConsumer(place)
    await toolbox.awaitMessages(consumer, { count: 1, timeoutMs: 10_000, quietMs: 0 })
  } finally {
    await cluster.kill()
  }
}
