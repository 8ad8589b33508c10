/**
 * Goal: a consumer that cannot load a decompressor says so, and skips no message.
 * Method: a copy of the bundled client without `node_modules`, which it gets later.
 */
import { cpSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import * as client from '../../../../net/client/index.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const MODES = [
  { requestMode: 'pull', consumeMode: 'orderly' },
  { requestMode: 'pull', consumeMode: 'concurrently' },
  { requestMode: 'pop', consumeMode: 'orderly' },
  { requestMode: 'pop', consumeMode: 'concurrently' },
] as const

test('a message waits for its package in every mode', async () => {
  using folder = temporaryFolder()
  cpSync(join(packageRoot, 'dist/net/bundle'), folder.path, { recursive: true })
  writeFileSync(join(folder.path, 'package.json'), '{"type":"module"}')
  const copy: typeof client = await import(pathToFileURL(join(folder.path, 'client.js')).href)
  await using broker = await RunningStandalone.start()
  const options = { nameServers: [broker.server.nameServerAddress], requestTimeoutMs: 30_000 }
  await using producer = await client.Producer.start({
    ...options,
    group: 'g',
    compressType: 'lz4',
  })
  for (const body of ['a', 'b'.repeat(9_000), 'c']) {
    await producer.send({ topic: 'T', body }, { shardingKey: 'k', timeoutMs: 30_000 })
  }
  const runs = MODES.map((mode) => ({ mode, got: [] as string[], log: [] as string[] }))
  const consumers = await Promise.all(
    runs.map(({ got, log, mode }, at) =>
      copy.PushConsumer.start({
        ...options,
        ...mode,
        group: `g${at}`,
        subscriptions: { T: '*' },
        logger: { ...client.silentLogger, warn: (line) => log.push(line) },
        onMessage: async ([message]) => {
          got.push(`${message!.body.toString()[0]}${message!.reconsumeTimes}`)
          return 'success'
        },
      }),
    ),
  )
  try {
    for (const { log } of runs) await expect.poll(() => log.join()).toContain('lz4-napi')
    symlinkSync(join(packageRoot, 'node_modules'), join(folder.path, 'node_modules'), 'junction')
    for (const { got, mode } of runs) {
      const seen = () => (mode.consumeMode === 'orderly' ? got : got.toSorted())
      await expect.poll(seen).toEqual(['a0', 'b0', 'c0'])
    }
  } finally {
    await Promise.all(consumers.map((consumer) => consumer.close()))
  }
})
