// The Debian packages that the test suites need. Only `.ci/run` installs them.

import { spawnSync } from 'node:child_process'

const PACKAGES = {
  newcomer: ['iproute2'],
  crash: [
    'strace',
    'gcc',
    'libc6-dev',
    'libfuse3-dev',
    'libjemalloc2',
    'iproute2',
    'etcd-server',
    'haproxy',
    'xfsprogs',
    'btrfs-progs',
  ],
  slow: [
    'strace',
    'iproute2',
    'redis-server',
    'postgresql',
    'mariadb-server-core',
    'etcd-server',
    'etcd-client',
    'haproxy',
    'jq',
    'curl',
    'openssl',
    'prometheus',
    'chromium',
  ],
  interop: ['etcd-server', 'prometheus', 'iproute2', 'nginx', 'haproxy'],
  hosts: [
    'qemu-system-x86',
    'busybox-static',
    'e2fsprogs',
    'xfsprogs',
    'qemu-user',
    'libstdc++6-arm64-cross',
    'libatomic1-arm64-cross',
  ],
  reference: [
    'etcd-server',
    'prometheus',
    'iproute2',
    'haproxy',
    'openssl',
    'gcc',
    'libc6-dev',
    'libfuse3-dev',
  ],
}

export function missingPackages(suites) {
  const needed = new Set(suites.flatMap((suite) => PACKAGES[suite] ?? []))
  return [...needed].filter((name) => !isInstalled(name))
}

export function nameMissingPackages(suite) {
  const missing = missingPackages([suite])
  if (missing.length === 0) return
  console.log(`Tests are skipped without the programs of these packages: ${missing.join(' ')}`)
}

/** A package that was removed can still have its configuration, and dpkg then knows it. */
function isInstalled(name) {
  const { stdout } = spawnSync('dpkg', ['-s', name], { encoding: 'utf8' })
  return stdout?.includes('Status: install ok installed') ?? false
}
