/**
 * Writes and reads 4,000 queues, or 40,000 with `--long`, with a broker that may open 2,000 files.
 * Its open files, mappings and memory, as /proc shows them, must stay below their limits.
 */

import { readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { MIB } from '../../engine/base/units.ts'
import { BrokerProcess } from '../../net/cli/load/broker-process.ts'
import { decodeBody, encodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { ResponseCode } from '../../net/protocol/response-code.ts'
import { CreateTopicListRequestBody, TopicConfig } from '../../net/protocol/topic-config.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { descriptorTargets } from '../helpers/process-files.ts'
import { pullFields, sendFields } from '../helpers/running-standalone.ts'
import { segmentNames } from '../helpers/segment-names.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { KilledBroker } from './kills/killed-broker.ts'

const TOPICS = isLong ? 10_000 : 1_000
const QUEUES = 4
const OPEN_FILES_MAX = 2000
/** Two fifths of the limit are for writing queues, a fifth for reading (host.ts). */
const WRITTEN_QUEUES_MAX = OPEN_FILES_MAX * 0.4
const QUEUE_FILES_MAX = OPEN_FILES_MAX * 0.6
/** A cache counts as full with this part of its maximum. */
const FULL_SHARE = 0.95
/** Segments, index, sockets, and files of Node. */
const OTHER_FILES_MAX = 100
const MEMORY_MIB_MAX = 600
const IN_FLIGHT = 64

vi.setConfig({ testTimeout: 240_000 })

interface OpenFiles {
  readonly all: number
  readonly queues: number
  /** Number of mappings of the store's files. */
  readonly mapped: number
  /** Anonymous memory, in MiB. */
  readonly memoryMib: number
}

function openFiles(pid: number, directory: string): OpenFiles {
  const targets = descriptorTargets(pid)
  const maps = readFileSync(`/proc/${pid}/maps`, 'utf8').split('\n')
  return {
    all: targets.length,
    queues: targets.filter((path) => path.startsWith(join(directory, 'consumequeue'))).length,
    mapped: maps.filter((line) => line.includes(directory)).length,
    memoryMib: new BrokerProcess(pid).rssAnonBytes() / MIB,
  }
}

function expectBounded(broker: KilledBroker, directory: string): OpenFiles {
  const found = openFiles(broker.pid, directory)
  expect(found.queues).toBeLessThanOrEqual(QUEUE_FILES_MAX)
  expect(found.all - found.queues).toBeLessThan(OTHER_FILES_MAX)
  // Only segments that are read are mapped, and the newest index file. A queue's page would be
  // mapped after its second message.
  const segments = segmentNames(join(directory, 'commitlog')).length
  expect(found.mapped).toBeLessThanOrEqual(segments + 1)
  expect(found.memoryMib).toBeLessThan(MEMORY_MIB_MAX)
  return found
}

/** Calls `act` for every queue, with {@link IN_FLIGHT} calls at a time. */
async function forEveryQueue(
  act: (topic: string, queueId: number) => Promise<void>,
): Promise<void> {
  let next = 0
  const lanes = Array.from({ length: IN_FLIGHT }, async () => {
    for (;;) {
      const number = next
      next += 1
      if (number >= TOPICS * QUEUES) return
      await act(topicOf(number % TOPICS), Math.floor(number / TOPICS))
    }
  })
  await Promise.all(lanes)
}

function topicOf(number: number): string {
  return `Topic-${number}`
}

async function makeTopics(broker: KilledBroker): Promise<void> {
  const topicConfigList = Array.from({ length: TOPICS }, (_, number) => {
    const config = { topicName: topicOf(number), readQueueNums: QUEUES, writeQueueNums: QUEUES }
    return decodeBody(TopicConfig, Buffer.from(JSON.stringify(config)))
  })
  const body = encodeBody(CreateTopicListRequestBody, { topicConfigList })
  const answer = await broker.ask(RequestCode.UPDATE_AND_CREATE_TOPIC_LIST, {}, body)
  expect(answer.code, answer.remark).toBe(ResponseCode.SUCCESS)
}

test('writes and reads thousands of queues with 2,000 open files', async () => {
  using folder = temporaryFolder('many-queues')
  const directory = join(realpathSync(folder.path), 'data')
  const under = ['prlimit', `--nofile=${OPEN_FILES_MAX}:${OPEN_FILES_MAX}`]
  const broker = await KilledBroker.start(directory, [], { under })
  let written: OpenFiles
  try {
    await makeTopics(broker)
    await forEveryQueue(async (topic, e) => {
      const body = Buffer.from(`${topic}/${e}`)
      const { code, remark } = await broker.ask(
        RequestCode.SEND_MESSAGE_V2,
        sendFields(topic, { e }),
        body,
      )
      expect(code, remark).toBe(ResponseCode.SUCCESS)
    })
    // Sends do not wait for reput, which opens the files.
    await expect
      .poll(() => openFiles(broker.pid, directory).queues)
      .toBeGreaterThan(WRITTEN_QUEUES_MAX * FULL_SHARE)
    written = expectBounded(broker, directory)
    await expectAll(broker)
    const read = expectBounded(broker, directory)
    expect(read.queues).toBeGreaterThan(QUEUE_FILES_MAX * FULL_SHARE)
    console.log('many queues: written', written, 'read', read)
    expect((await broker.stop()).exitCode).toBe(0)
  } finally {
    broker.end()
  }
  const after = await KilledBroker.start(directory, [], { under })
  try {
    // A broker opens a queue's files only when the queue is used.
    expect(expectBounded(after, directory).queues).toBe(0)
    await expectAll(after)
    expectBounded(after, directory)
    expect((await after.stop()).exitCode).toBe(0)
  } finally {
    after.end()
  }
})

async function expectAll(broker: KilledBroker): Promise<void> {
  await forEveryQueue(async (topic, queueId) => {
    // The pull waits until reput has built the queue.
    const wait = { queueId, maxMsgNums: 1, sysFlag: 2 + 4, suspendTimeoutMillis: 10_000 }
    const { code, body } = await broker.ask(RequestCode.PULL_MESSAGE, pullFields(topic, wait))
    expect(code).toBe(ResponseCode.SUCCESS)
    expect(body.includes(`${topic}/${queueId}`)).toBe(true)
  })
}
