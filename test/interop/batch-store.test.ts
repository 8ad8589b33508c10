/** Apache RocketMQ's store reads a `BatchCQ` topic that Agena's store has written. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { encodeBatch } from '../../engine/format/batch-format.ts'
import { BATCH_QUEUE_UNIT_BYTES } from '../../engine/format/batch-queue-format.ts'
import { hostOf } from '../../engine/format/host.ts'
import { encodeProperties } from '../../engine/format/properties-codec.ts'
import { createRecordSource } from '../../engine/format/record-encoder.ts'
import { AppendOutcome } from '../../engine/log/append-outcome.ts'
import { appendWholeBatch } from '../../engine/log/whole-batch.ts'
import { ThreadedStore } from '../../workers/store/threaded-store.ts'
import { until } from '../helpers/until.ts'
import type { JavaToolbox } from './java-toolbox.ts'
import { describeWithJava, makeScratch, type Scratch } from './lane.ts'
import { borrowToolbox } from './shared-toolbox.ts'
import { smallSegments, smallStoreOptions } from './small-segments.ts'

/** Topic that Stores.java configures as `BatchCQ`. */
const TOPIC = 'Whole'
const HOST = hostOf('127.0.0.1', 10911)
const OPTIONS = { ...smallStoreOptions, batchQueueFileBytes: 20 * BATCH_QUEUE_UNIT_BYTES }

interface Written {
  readonly queueOffset: number
  readonly physicalOffset: number
  readonly sizeBytes: number
}

describeWithJava('batches that Agena has stored as one record each', () => {
  let scratch: Scratch
  let toolbox: JavaToolbox
  beforeAll(async () => {
    scratch = await makeScratch('batches')
    toolbox = await borrowToolbox()
  })
  afterAll(async () => {
    await toolbox?.[Symbol.asyncDispose]()
    await scratch?.[Symbol.asyncDispose]()
  })

  test.each(['close', 'kill'] as const)('are read by Java after a %s', async (end) => {
    const root = join(scratch.path, end)
    const store = await ThreadedStore.open(root, OPTIONS, [TOPIC])
    const written: Written[] = []
    let messageCount = 0
    for (let index = 0; index < 90; index += 1) {
      const count = 1 + (index % 7)
      written.push(await append(store, index, count))
      messageCount += count
    }
    if (end === 'close') await store.close()
    else await store.destroy(new Error('killed'))
    const report = await toolbox.readStore({ root, settings: smallSegments })
    expect(report.queues.filter(({ topic }) => topic === TOPIC)).toMatchObject([
      {
        minOffset: 0,
        maxOffset: messageCount,
        readable: messageCount,
        units: written.map(({ queueOffset, physicalOffset, sizeBytes }) => [
          queueOffset,
          physicalOffset,
          sizeBytes,
          '0',
        ]),
      },
    ])
  })
})

/** Appends a batch, or a single message when `count` is 1. */
async function append(store: ThreadedStore, index: number, count: number): Promise<Written> {
  const tail = store.tail(TOPIC, 0)
  const source = createRecordSource()
  source.topic = Buffer.from(TOPIC)
  source.topicEnd = source.topic.length
  source.bornHost = HOST
  source.storeHost = HOST
  const body = Buffer.from(`message ${index} ${'and on '.repeat(index)}`)
  const inner = { body, properties: new Map<string, string>() }
  source.body = count === 1 ? body : encodeBatch(Array.from({ length: count }, () => inner))
  source.bodyEnd = source.body.length
  source.properties = encodeProperties(new Map([['UNIQ_KEY', `key-${index}`]]))
  source.propertiesEnd = source.properties.length
  const { log } = store
  const outcome = () =>
    count === 1 ? store.append(source, tail) : appendWholeBatch(log, source, tail, count)
  await until(() => log.hasNextSegment)
  expect(outcome()).toBe(AppendOutcome.APPENDED)
  const { lastPhysicalOffset: physicalOffset, lastQueueOffset: queueOffset } = log
  const { lastRecordBytes: sizeBytes } = log
  await until(() => log.writtenOffset > physicalOffset)
  return { queueOffset, physicalOffset, sizeBytes }
}
