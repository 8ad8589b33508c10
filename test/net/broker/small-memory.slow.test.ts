/**
 * Goal: a broker whose segments are longer than its memory serves what it stored.
 * Method: a real process that may use less memory than a segment has, as on a machine of that size
 * without swap.
 */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const LIMITER = '/usr/bin/prlimit'
/** The limit also counts what Node reserves for compiled code, 0.7 GiB with the threads. */
const MEMORY_BYTES = 1950 * 1024 * 1024
const SEGMENT_BYTES = MEMORY_BYTES + 64 * 1024 * 1024

test.skipIf(!existsSync(LIMITER))('segments may be longer than memory', async () => {
  using folder = temporaryFolder('small-memory')
  const words = ['standalone', '--data', join(folder.path, 'data'), '--namesrv-port', '0']
  const settings = ['--broker-port', '0', '--set', `mappedFileSizeCommitLog=${SEGMENT_BYTES}`]
  const under = [LIMITER, `--data=${MEMORY_BYTES}`]
  await using server = new AgenaProcess([...words, ...settings], { under })
  const { namesrv = '' } = await server.ready()
  // Their keys take an index file as well, which is as long as RocketMQ makes it.
  const sent = await callAgena(['produce', '-n', namesrv, '-t', 'T', '--count', '20'])
  expect(sent.exitCode).toBe(0)
  const group = ['-g', 'readers', '--from', 'first', '--count', '20']
  const consumed = await callAgena(['consume', '-n', namesrv, '-t', 'T', ...group])
  expect(consumed.stdout.trim().split('\n')).toHaveLength(20)
  expect(server.stderr).not.toMatch(/ERROR|WARN/)
  expect((await server.stop()).exitCode).toBe(0)
})
