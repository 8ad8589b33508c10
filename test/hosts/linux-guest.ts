/**
 * A Debian kernel in QEMU, without a network and without KVM. Its first disk is read-only, and has
 * BusyBox, this machine's Node and the installed package. The second one has the stores.
 */
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { run } from '../../scripts/pack-try/child.ts'
import { debianKernel, debianMirror } from './debian-kernel.ts'
import { type Host, Run, whyNot } from './host.ts'
import { copyLibraries } from './libraries.ts'

/** In the order of loading. The kernels have ext4 and NVMe built in. */
const MODULES = { ext4: [], xfs: ['crc32c_generic', 'libcrc32c', 'xfs'] } as const

export interface Guest {
  readonly suite: string
  readonly fileSystem: keyof typeof MODULES
  readonly cores: number
  /** Of a cgroup v1 above the workload's own, which has only a smaller reservation. */
  readonly memoryLimitMib?: number
}

export function whyNoGuest({ fileSystem }: Guest): string {
  const why = whyNot('qemu-system-x86_64', 'busybox', 'mkfs.ext4', `mkfs.${fileSystem}`)
  return why || (debianMirror() === undefined ? ' (skipped without a mirror of Debian in apt)' : '')
}

/** @param project has the installed package, the workload and the filled stores */
export async function linuxGuest(guest: Guest, project: string, folder: string): Promise<Host> {
  const kernel = await debianKernel(guest.suite)
  const files = (await readdir(kernel, { recursive: true })).map((path) => join(kernel, path))
  // A module without a file is built in.
  const modules = MODULES[guest.fileSystem].flatMap((name) =>
    files.filter((path) => basename(path) === `${name}.ko`),
  )
  const root = join(folder, 'root')
  for (const name of ['bin', 'data', 'dev', 'proc', 'sys', 'tmp']) {
    await mkdir(join(root, name), { recursive: true })
  }
  const programs = [process.execPath, (await run('which', ['busybox'], folder)).trim()]
  await copyLibraries(programs, root)
  await run('cp', [...programs, ...modules, join(root, 'bin')], folder)
  await run('cp', ['-r', project, join(root, 'project')], folder)
  await writeFile(join(root, 'init'), initScript(guest, modules), { mode: 0o755 })
  await run('truncate', ['--size=2G', 'root.img', 'data.img'], folder)
  await run('mkfs.ext4', ['-q', '-b4096', '-O^has_journal', '-d', root, 'root.img'], folder)
  await run(`mkfs.${guest.fileSystem}`, ['-q', 'data.img'], folder)
  const image = files.find((path) => basename(path).startsWith('vmlinuz'))!
  return { start: (...step) => new Run(qemuCommand(guest, image, step), folder) }
}

function qemuCommand({ cores }: Guest, image: string, step: readonly string[]): string[] {
  const boot = [
    'root=/dev/nvme0n1 rootwait ro init=/init console=ttyS0 loglevel=1 panic=-1 mitigations=off',
    // On a busy machine, the kernel's checks of its clocks fail.
    'no_timer_check tsc=reliable',
  ]
  const disks = ['root', 'data'].flatMap((name) => [
    ...['-drive', `file=${name}.img,format=raw,if=none,id=${name}`],
    ...['-device', `nvme-ns,drive=${name}`],
  ])
  return [
    ...['qemu-system-x86_64', '-accel', 'tcg', '-cpu', 'Nehalem', '-smp', `${cores}`, '-m', '1536'],
    ...['-nodefaults', '-nic', 'none', '-display', 'none', '-serial', 'stdio', '-no-reboot'],
    ...['-kernel', image, '-append', [...boot, '--', ...step].join(' ')],
    ...['-device', 'nvme,serial=1', ...disks],
  ]
}

/** When it ends, the kernel panics, and QEMU exits. */
function initScript({ fileSystem, memoryLimitMib }: Guest, modules: readonly string[]): string {
  const mountData = `mount -t ${fileSystem} /dev/nvme0n2 /data`
  return `#!/bin/busybox sh
set -e
trap 'stty sane' EXIT # It waits until the console has all output.
/bin/busybox mount -t proc none /proc
/bin/busybox mount -t tmpfs none /tmp
/bin/busybox --install -s /tmp
export PATH=/bin:/tmp HOME=/tmp AGENA_GUEST_DISK=nvme0n2
mount -t sysfs none /sys
mount -t devtmpfs none /dev
ip link set lo up
${modules.map((path) => `insmod /bin/${basename(path)}`).join('\n')}
until [ -e /dev/nvme0n2 ]; do sleep 1; done
${mountData}
# The second mount has nothing in the page cache.
[ -e /data/stores ] || { cp -r /project/stores /data; umount /data; ${mountData}; }
${memoryLimitMib === undefined ? '' : joinControlGroup(memoryLimitMib)}
node /project/workload.mjs /data/stores "$@"
`
}

function joinControlGroup(limitMib: number): string {
  return `mount -t tmpfs none /sys/fs/cgroup
mkdir /sys/fs/cgroup/memory
mount -t cgroup -o memory none /sys/fs/cgroup/memory
cd /sys/fs/cgroup/memory
mkdir -p pod/broker
echo ${limitMib}M >pod/memory.limit_in_bytes
echo ${limitMib / 2}M >pod/broker/memory.soft_limit_in_bytes
echo $$ >pod/broker/cgroup.procs
cd /`
}
