import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { expect, test } from 'vitest'

const urlOf = (path: string) => new URL(`${path}.js`, import.meta.url).href

/** A heap of 16 MiB is too small if each use leaves 8 bytes behind. */
const USES = `(async () => {
  const { DescriptorCache } = await import('${urlOf('../../../engine/file/descriptor-cache')}')
  const { MemoryDisk } = await import('${urlOf('../../helpers/memory-disk/memory-disk')}')
  const disk = new MemoryDisk()
  const paths = ['/a', '/b', '/c']
  for (const path of paths) disk.close(disk.open(path, 'create'))
  const cache = new DescriptorCache(disk, { intent: 'read', countMax: paths.length })
  for (let use = 0; use < 2 ** 21; use += 1) cache.get(paths[use % paths.length])
  cache.close()
})()`

test('using open files takes no memory, however often', async () => {
  const resourceLimits = { maxOldGenerationSizeMb: 16 }
  const worker = new Worker(USES, { eval: true, resourceLimits })
  expect(await once(worker, 'exit')).toEqual([0])
})
