/** Goal: Redis and Kafka get the messages of the mix, and every response is counted. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { array, int16, int32, sized, string } from '../../../bench/versus/loads/binary-fields.ts'
import { measureStreams } from '../../../bench/versus/sides/server-set.ts'
import { redisVersion, startRedis } from '../../../bench/versus/sides/single-process.ts'
import { kafkaProtocol } from '../../../bench/versus/streams/kafka-protocol.ts'
import { crc32c } from '../../../bench/versus/streams/kafka-records.ts'
import { redisProtocol } from '../../../bench/versus/streams/redis-protocol.ts'
import { parseReply } from '../../../bench/versus/streams/redis-reader.ts'
import type { ResponseReader } from '../../../bench/versus/streams/stream-protocol.ts'

function countByteByByte(read: ResponseReader, bytes: Buffer): number {
  return bytes.reduce((count, byte) => count + read(Buffer.of(byte, 0x2d), 1), 0)
}

test('responses of Redis are counted, and an error ends the load', () => {
  const read = redisProtocol(2).createReader()
  expect(countByteByByte(read, Buffer.from('$3\r\n1-0\r\n'.repeat(7)))).toBe(3)
  const error = Buffer.from('-OOM command not allowed\r\n')
  expect(() => read(error, error.length)).toThrow(
    'Redis rejects an entry: -OOM command not allowed',
  )
})

test('a reply of Redis is parsed when it is complete', () => {
  const reply = Buffer.from('*2\r\n$10\r\n*1\r\n$2\r\nab\r\n*1\r\n$0\r\n\r\n')
  for (let length = 0; length < reply.length; length++) {
    expect(parseReply(reply.subarray(0, length), { at: 0 })).toBeUndefined()
  }
  expect(parseReply(reply, { at: 0 })).toEqual([Buffer.from('*1\r\n$2\r\nab'), [Buffer.alloc(0)]])
  expect(() => parseReply(Buffer.from('-ERR no\r\n'), { at: 0 })).toThrow('-ERR no')
})

test('responses of Kafka are counted, and an error code ends the load', () => {
  const response = (topic: string, code: number): Buffer => {
    const partition = Buffer.concat([int32(3), int16(code), Buffer.alloc(30)])
    return sized(
      Buffer.concat([int32(0), array([Buffer.concat([string(topic), array([partition])])])]),
    )
  }
  const read = kafkaProtocol.createReader()
  expect(countByteByByte(read, Buffer.concat([response('A', 0), response('Longer', 0)]))).toBe(2)
  expect(() => countByteByByte(read, response('A', 6))).toThrow('error code 6')
})

test('CRC-32C has its check value', () => {
  expect(crc32c(Buffer.from('123456789')) >>> 0).toBe(0xe306_9283)
})

test.skipIf(redisVersion() === undefined)(
  'Redis stores the fields of the mix (skipped without redis-server)',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'agena-redis-'))
    const redis = await startRedis(folder)
    onTestFinished(async () => {
      await redis.kill()
      rmSync(folder, { recursive: true })
    })
    const shape = { bodyBytes: 128, batch: 1, connections: 1, inFlight: 1024 }
    const sample = await measureStreams(redis, shape, { warmupMs: 0, durationMs: 200 })
    expect(sample.ratePerSecond).toBeGreaterThan(0)
    const words = [
      '-u',
      `redis://${redis.broker}`,
      '--raw',
      'XRANGE',
      'AgenaBench:7',
      '-',
      '+',
      'COUNT',
      '50',
    ]
    const entries = execFileSync('redis-cli', words, { encoding: 'utf8' })
    expect(entries.match(/^body$/gm)).toHaveLength(50)
    for (const text of ['KEYS\n', 'TAGS\n已发货\n', 'traceparent\n00-'])
      expect(entries).toContain(text)
    // The load ends only when each reader has every entry.
    const times = { warmupMs: 0, durationMs: 200 }
    const followed = await measureStreams(redis, { ...shape, rate: 1000, groups: 2 }, times)
    expect(followed.p50Us).toBeGreaterThan(0)
  },
)
