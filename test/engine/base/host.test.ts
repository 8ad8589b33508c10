import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { spareThreadsMax } from '../../../engine/base/host.ts'
import { MIB } from '../../../engine/base/units.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

test.each([
  [192, 65_536, 'unlimited', 0],
  [1024, 65_536, 'unlimited', 4],
  [1024, 256, 'unlimited', 1],
  [1024, 65_536, '17179869184', 0],
])('%i MiB, %i descriptors and %s address space spare %i threads', (mib, files, space, count) => {
  using root = temporaryFolder('host')
  for (const [folder, name, text] of [
    ['proc/self', 'limits', `Max open files  ${files}\nMax address space  ${space}\n`],
    ['sys/fs/cgroup', 'memory.max', `${mib * MIB}\n`],
  ] as const) {
    mkdirSync(join(root.path, folder), { recursive: true })
    writeFileSync(join(root.path, folder, name), text)
  }
  expect(spareThreadsMax(root.path)).toBe(count)
})
