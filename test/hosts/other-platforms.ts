/** A build of Node for ARM, with its own installation of the package. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { LINUX_NODES, unpackNode } from '../../scripts/archive/node-builds.ts'
import { install, run } from '../../scripts/pack-try/child.ts'
import { type Host, Run, whyNot } from './host.ts'

export const ARM_LIBRARIES = '/usr/aarch64-linux-gnu'
/** Pointer authentication, which the default processor has, is slow to emulate. */
export const ARM_QEMU = ['qemu-aarch64', '-cpu', 'neoverse-n1', '-L', ARM_LIBRARIES]
const WORKLOAD = ['workload.mjs', 'stores']

export function whyNoArm(): string {
  const has = (name: string) => existsSync(join(ARM_LIBRARIES, 'lib', name))
  if (has('libstdc++.so.6') && has('libatomic.so.1')) return whyNot('qemu-aarch64')
  return ' (skipped without libstdc++6-arm64-cross and libatomic1-arm64-cross)'
}

export async function armHost(project: string, folder: string): Promise<Host> {
  await run('cp', ['-r', `${project}/.`, folder], folder)
  const platform = ['--os=linux', '--cpu=arm64', '--libc=glibc']
  await install(['--omit=dev', '--ignore-scripts', ...platform], folder)
  const node = await unpackNode(LINUX_NODES.arm64, join(folder, 'node'))
  return { start: (...step) => new Run([...ARM_QEMU, node, ...WORKLOAD, ...step], folder) }
}
