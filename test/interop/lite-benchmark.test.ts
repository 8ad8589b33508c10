/** Goal: the load of `bench/lite.ts`, which checks its deliveries, also runs on RocketMQ. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'
import { describeWithJava } from './lane.ts'

describeWithJava('the benchmark of lite topics', () => {
  test('compares with Apache RocketMQ', { timeout: 180_000 }, async () => {
    const words = [join(packageRoot, 'dist/bench/lite.js'), '--quick', '--rows', 'rocketmq']
    const { stdout } = await promisify(execFile)(process.execPath, words)
    expect(stdout).toMatch(/RocketMQ: \d+ µs/)
  })
})
