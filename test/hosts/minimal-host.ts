/**
 * A root folder with BusyBox, a few libraries and an unpacked archive, which is mounted read-only.
 * Commands run there as an ordinary user, with a loopback interface as their only network.
 */
import { glob, mkdir, rename, symlink, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { run } from '../../scripts/pack-try/child.ts'
import { whyNot } from './host.ts'
import { copyLibraries } from './libraries.ts'
import { ARM_LIBRARIES, ARM_QEMU } from './other-platforms.ts'

/** A link to the unpacked folder. Its space tests the launcher's quoting. */
export const INSTALLED = '/opt/current agena'
/** The new process namespace ends all processes with the first one. */
const ISOLATED = ['unshare', '--mount', '--net', '--pid', '--fork', '--kill-child']
const ENTER = `
busybox ip link set lo up
mount --no-mtab --types proc none proc
mount --no-mtab --types sysfs --read-only none sys
mount --no-mtab --bind /dev/null dev/null
mount --no-mtab --bind --read-only opt opt
exec chroot --userspec=65534:65534 . /bin/env -i PATH=/usr/local/bin:/bin \\
  /bin/sh -c 'cd /tmp && exec "$@"' sh "$@"`

export function whyNoMinimalHost(): string {
  return whyNot('busybox', 'unshare') || (process.getuid?.() === 0 ? '' : ' (skipped without root)')
}

/** The command that runs `words` on the host. Its working folder must be the host's root. */
export function onMinimalHost(...words: string[]): string[] {
  return [...ISOLATED, 'sh', '-ec', ENTER, 'sh', ...words]
}

export async function makeMinimalHost(archive: string, root: string): Promise<void> {
  for (const name of ['bin', 'dev', 'opt/all releases', 'proc', 'sys', 'tmp', 'usr/local/bin']) {
    await mkdir(join(root, name), { recursive: true })
  }
  await writeFile(join(root, 'dev/null'), '')
  await run('chmod', ['-R', 'a+rX', '.'], root)
  await run('chmod', ['1777', 'tmp'], root)
  const unpacked = join('/opt/all releases', basename(archive, '.tar.gz'))
  await run('tar', ['-xzf', archive], join(root, 'opt/all releases'))
  await symlink(unpacked, join(root, INSTALLED))
  await symlink(`../../..${INSTALLED}/bin/agena`, join(root, 'usr/local/bin/agena'))

  const isArm = unpacked.endsWith('arm64')
  const tools = isArm ? ['busybox', 'qemu-aarch64'] : ['busybox']
  const programs = (await run('which', tools, root)).trim().split('\n')
  await run('cp', [...programs, 'bin'], root)
  for (const name of ['env', 'readlink', 'sh']) await symlink('busybox', join(root, 'bin', name))
  if (isArm) {
    await emulate(join(unpacked, 'node/bin/node'), root)
  } else {
    const cwd = join(root, unpacked)
    const addons = glob(['node/bin/node', '**/*-gnu.node'], { cwd })
    programs.push(...(await Array.fromAsync(addons, (path) => join(cwd, path))))
  }
  await copyLibraries(programs, root)
}

/** Puts a script in Node's place, because a rule of binfmt_misc would change this machine. */
async function emulate(node: string, root: string): Promise<void> {
  await run('cp', ['-r', '--parents', join(ARM_LIBRARIES, 'lib'), '.'], root)
  await rename(join(root, node), join(root, `${node}.arm64`))
  // Child processes need the emulator too.
  await writeFile(join(root, 'exec-path.cjs'), `process.execPath = '${node}'\n`)
  const script = `#!/bin/sh
NODE_OPTIONS=--require=/exec-path.cjs exec ${ARM_QEMU.join(' ')} '${node}.arm64' "$@"
`
  await writeFile(join(root, node), script, { mode: 0o755 })
}
