/**
 * Goal: a store works on a file system that cannot reserve blocks.
 * Method: a real process on a real ext3 of a few megabytes.
 */

import { statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { SmallDisk } from '../../helpers/small-disk.ts'

const SEGMENT_BYTES = 1_048_576
const BLOCK_BYTES = 512
const SETTINGS = [
  `mappedFileSizeCommitLog=${SEGMENT_BYTES}`,
  'mappedFileSizeConsumeQueue=20000',
  'maxHashSlotNum=1000',
  'maxIndexNum=2000',
]
const disk = SmallDisk.mountExt3(64)
afterAll(() => disk?.[Symbol.dispose]())

const LINE = new SeededRandom(1).bytes(30_000).toString('base64')
const COUNT = 40

test.skipIf(disk === undefined)('segments are written out, and the log says so once', async () => {
  const data = join(disk?.path ?? '', 'data')
  const words = ['standalone', '--data', data, '--namesrv-port', '0', '--broker-port', '0']
  const settings = SETTINGS.flatMap((one) => ['--set', one])
  await using server = new AgenaProcess([...words, ...settings])
  const { namesrv = '' } = await server.ready()
  const input = `${LINE}\n`.repeat(COUNT)
  const sent = await callAgena(['produce', '-n', namesrv, '-t', 'T', '--keys', 'k'], { input })
  expect(sent).toMatchObject({ exitCode: 0, stderr: `sent ${COUNT} messages to T\n` })
  const group = ['-g', 'readers', '--from', 'first', '--count', String(COUNT)]
  const { stdout } = await callAgena(['consume', '-n', namesrv, '-t', 'T', ...group])
  expect(stdout.split('\n').filter((line) => line === LINE)).toHaveLength(COUNT)
  expect(server.stderr.match(/WARN.*cannot reserve blocks/g)).toHaveLength(1)
  expect(server.stderr).not.toContain('ERROR')
  const second = join(data, 'commitlog', String(SEGMENT_BYTES).padStart(20, '0'))
  expect(statSync(second).blocks * BLOCK_BYTES).toBeGreaterThanOrEqual(SEGMENT_BYTES)
  expect((await server.stop()).exitCode).toBe(0)
})
