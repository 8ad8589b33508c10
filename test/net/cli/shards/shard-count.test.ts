import { mkdirSync, writeFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { GIB, MIB } from '../../../../engine/base/units.ts'
import { fittingCount, usableResources } from '../../../../net/cli/shards/shard-count.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

test.each([
  ['no limits', { 'proc/self/cgroup': '0::/\n' }, 6, totalmem()],
  [
    'version 2, with limits at the parent',
    {
      'proc/self/cgroup': '0::/pod/broker\n',
      'sys/fs/cgroup/pod/cpu.max': '250000 100000\n',
      'sys/fs/cgroup/pod/memory.max': `${600 * MIB}\n`,
      'sys/fs/cgroup/pod/memory.high': `${500 * MIB}\n`,
      'sys/fs/cgroup/pod/broker/cpu.max': 'max 100000\n',
      'sys/fs/cgroup/pod/broker/memory.max': 'max\n',
    },
    2.5,
    500 * MIB,
  ],
  [
    "version 1, in a container that sees only its own group at the mount's root",
    {
      'proc/self/cgroup': '5:memory:/docker/a\n4:cpu,cpuacct:/docker/a\n0::/\n',
      'sys/fs/cgroup/cpu/cpu.cfs_quota_us': '300000\n',
      'sys/fs/cgroup/cpu/cpu.cfs_period_us': '100000\n',
      'sys/fs/cgroup/memory/memory.limit_in_bytes': `${300 * MIB}\n`,
    },
    3,
    300 * MIB,
  ],
  [
    'the limit of a hidden parent in version 1',
    {
      'proc/self/cgroup': '5:memory:/tasks/one/broker\n',
      'sys/fs/cgroup/memory/memory.limit_in_bytes': '9223372036854771712\n',
      'sys/fs/cgroup/memory/memory.stat': `cache 0\nhierarchical_memory_limit ${300 * MIB}\n`,
    },
    6,
    300 * MIB,
  ],
])('the usable resources with %s', (_, files, cores, memoryBytes) => {
  using root = temporaryFolder('limits')
  const all = { 'proc/self/status': 'Cpus_allowed_list:\t0-3,8,10\n', ...files }
  for (const [name, text] of Object.entries(all)) {
    mkdirSync(dirname(join(root.path, name)), { recursive: true })
    writeFileSync(join(root.path, name), text)
  }
  expect(usableResources(root.path)).toEqual({ cores, memoryBytes })
})

test.each([
  [{}, 8],
  [{ cores: 2.9 }, 2],
  [{ cores: 0.5 }, 1],
  [{ cores: 500, memoryBytes: 900 * GIB }, 64],
  [{ memoryBytes: 1.6 * GIB }, 3],
  [{ freeSegments: 9 }, 2],
  [{ freeSegments: 9, existingCount: 3 }, 5],
  [{ freeSegments: 0 }, 1],
  [{ cores: 1, memoryBytes: GIB, existingCount: 6 }, 6],
])('with %o, %i shards fit', (limits, count) => {
  const ample = { cores: 8, memoryBytes: 64 * GIB, freeSegments: 1000, existingCount: 0 }
  expect(fittingCount({ ...ample, ...limits })).toBe(count)
})
