import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { expect, test } from 'vitest'
import { storeThreadOptions } from '../../../workers/threads/thread-script.ts'

test('a thread gets a heap limit under which V8 collects early', async () => {
  const script = `const { parentPort, resourceLimits } = require('node:worker_threads')
    parentPort.postMessage(resourceLimits.maxOldGenerationSizeMb)`
  const worker = new Worker(script, { ...storeThreadOptions('probe'), eval: true })
  const [limitMib] = await once(worker, 'message')
  expect(limitMib).toBeLessThan(2048)
})
