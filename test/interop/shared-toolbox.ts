/** Toolboxes that the test files of one process use one after the other. */
import { mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'
import { inject } from 'vitest'
import { JavaToolbox, PATIENT_CLIENTS } from './java-toolbox.ts'

/** They end with this process, when their standard input closes. */
const idle: JavaToolbox[] = []

/**
 * A toolbox with patient clients. After its disposal it serves the next caller, unless a
 * client or a store is still open in it.
 */
export async function borrowToolbox(): Promise<JavaToolbox> {
  const toolbox = idle.pop() ?? (await start())
  return toolbox.lend(() => idle.push(toolbox))
}

async function start(): Promise<JavaToolbox> {
  return JavaToolbox.start(await mkdtemp(join(inject('toolboxHomes'), 'home-')), PATIENT_CLIENTS)
}
