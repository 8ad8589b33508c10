import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readWorkload, type Workload } from '../../../../net/cli/bench/workload/workload-file.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const BASE = 'topics: 2\npartitionsPerTopic: 3\nmessageSize: 16\ntestDurationMinutes: 5\n'

/** Reads a file in the layout of OMB's repository. */
function read(text: string | Buffer): Workload {
  using folder = temporaryFolder()
  for (const name of ['workloads', 'payload']) mkdirSync(join(folder.path, name))
  writeFileSync(join(folder.path, 'payload/16.data'), 'sixteen bytes ok')
  const path = join(folder.path, 'workloads/orders.yaml')
  writeFileSync(path, text)
  return readWorkload(path)
}

test('reads numbers, keys and the payload beside the folder of workloads', () => {
  const more = 'payloadFile: "payload/16.data"\nkeyDistributor: "RANDOM_NANO"\nproducerRate: 50_000'
  expect(read(`${BASE}name: 订单 / 2 topics\n${more}`)).toMatchObject({
    name: '订单 / 2 topics',
    topics: 2,
    producerRate: 50_000,
    warmupDurationMinutes: 1,
    isKeyed: true,
    payloads: [Buffer.from('sixteen bytes ok')],
    warnings: [],
  })
})

test.each([
  ['old line ends', BASE.replaceAll('\n', '\r')],
  ['UTF-16', Buffer.from(`\ufeff${BASE}`, 'utf16le')],
])('reads a file with %s', (_, contents) => {
  expect(read(contents)).toMatchObject({ topics: 2, partitionsPerTopic: 3, warnings: [] })
})

test('randomized payloads end with zeros', () => {
  const random = 'useRandomizedPayloads: true\nrandomBytesRatio: 0.75\nrandomizedPayloadPoolSize: 3'
  const bodies = read(BASE + random).payloads.map((body) => body.toString('hex'))
  expect(new Set(bodies).size).toBe(3)
  for (const body of bodies) expect(body).toMatch(/^.{24}0{8}$/)
})

test('names an unsupported key and a missing payload file', () => {
  expect(read(`${BASE}producerIncrementRate: 5\npayloadFile: gone.data`).warnings).toEqual([
    'The workload key producerIncrementRate is not supported and was ignored.',
    'The payload file gone.data was not found: the bodies are 16 random bytes.',
  ])
})

test.each([
  ['', 'must be a mapping'],
  ['topics: [', 'cannot read the workload'],
  ['name: RocketMQ\ndriverClass: x', 'topics is missing'],
  [`${BASE}topics: 1.5`, 'topics must be an integer from 1 to 100000, not 1.5'],
  [`${BASE}messageSize: 4`, 'messageSize must be an integer from 8'],
  [`${BASE}producerRate: fast`, 'producerRate must be an integer from 0, not "fast"'],
  [`${BASE}keyDistributor: ZIPF`, 'keyDistributor must be one of'],
  [`${BASE}consumerBacklogSizeGB: 1`, 'needs a producerRate'],
  [`${BASE}messageSize: 17\npayloadFile: payload/16.data`, 'but payload/16.data has 16 bytes'],
])('rejects %j', (text, message) => {
  const error = { code: 'LOAD_WORKLOAD_INVALID', message: expect.stringContaining(message) }
  expect(() => read(text)).toThrow(expect.objectContaining(error))
})
