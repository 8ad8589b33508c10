/** Apache RocketMQ opens a store whose oldest segments Agena has deleted. */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { isLong } from '../helpers/crash-lane.ts'
import type { ReceivedMessage, SentMessage } from './java-toolbox.ts'
import { describeWithJava } from './lane.ts'
import { awaitRoute } from './routes.ts'
import { smallSegmentSettings, smallSegments } from './small-segments.ts'
import { contents, long, numbered, Suite } from './suite.ts'
import { waitFor } from './wait-for.ts'

const HOURS_OF_DAY = 24
const SETTINGS = {
  ...smallSegmentSettings,
  fileReservedTime: '0',
  // Twelve hours from now, so that brokers delete nothing by the clock during the test.
  deleteWhen: String((new Date().getHours() + HOURS_OF_DAY / 2) % HOURS_OF_DAY),
}
const WAIT = { timeout: 60_000, interval: 100 }
/** An ordinary stop of RocketMQ takes several seconds. */
const ENDS = isLong ? (['stop', 'kill'] as const) : (['kill'] as const)

describeWithJava('a store whose oldest segments Agena has deleted', () => {
  const suite = new Suite('agena', SETTINGS)

  test.each(ENDS)(
    'has the same messages and offsets for Apache RocketMQ after a %s',
    async (end) => {
      const topic = `Expiring-${end}`
      await suite.createTopic(topic, 3)
      await deleteSegments(suite, topic, await suite.produce(topic, long('old', 120)))
      const recent = long('recent', 20)
      await suite.produce(topic, recent)
      const before = await read(suite, topic)
      expect(before.ranges.some(({ min }) => min > 0)).toBe(true)
      expect(contents(before.messages)).toEqual(expect.arrayContaining([...contents(recent)]))

      await suite.cluster[end]()
      await suite.continueWith('java')
      const byJava = await read(suite, topic)
      expect(byJava.ranges).toEqual(before.ranges)
      expect(contents(byJava.messages)).toEqual(contents(before.messages))
      const added = numbered('added', 6)
      await suite.produce(topic, added)

      await suite.cluster[end]()
      await suite.continueWith('agena')
      const again = await read(suite, topic)
      expect(again.ranges.map(({ min }) => min)).toEqual(before.ranges.map(({ min }) => min))
      expect(contents(again.messages)).toEqual(contents([...before.messages, ...added]))
    },
  )
})

/** Deletes all segments but the current one, and waits until queues and index follow. */
async function deleteSegments(suite: Suite, topic: string, sent: readonly SentMessage[]) {
  const { broker, dataDirectory } = suite.cluster
  const names = async (folder: string) => (await readdir(join(dataDirectory, folder))).sort()
  const oldestIndex = await waitFor('index file', async () => (await names('index'))[0])
  const { stdout } = await suite.admin('deleteExpiredCommitLog', '-b', broker)
  expect(stdout).toContain('success')
  const current = segmentOf(sent.at(-1)!)
  const keptCount = sent.filter((message) => segmentOf(message) === current).length
  await expect.poll(async () => Number((await names('commitlog'))[0]), WAIT).toBe(current)
  await expect.poll(async () => countIn(await rangesOf(suite, topic)), WAIT).toBe(keptCount)
  await expect.poll(() => names('index'), WAIT).not.toContain(oldestIndex)
}

/** First physical offset of a message's segment. An id ends with the offset of its message. */
function segmentOf({ offsetMsgId }: SentMessage): number {
  const offset = Number.parseInt(offsetMsgId.slice(-16), 16)
  return offset - (offset % smallSegments.mappedFileSizeCommitLog)
}

/** Offsets of a queue as mqadmin shows them. */
interface OffsetRange {
  readonly queueId: number
  readonly min: number
  readonly max: number
}

async function read(
  suite: Suite,
  topic: string,
): Promise<{
  readonly ranges: readonly OffsetRange[]
  readonly messages: readonly ReceivedMessage[]
}> {
  await awaitRoute(suite.cluster.nameServer, topic, [suite.cluster])
  const ranges = await rangesOf(suite, topic)
  return { ranges, messages: await suite.readTopic(topic, countIn(ranges)) }
}

async function rangesOf(suite: Suite, topic: string): Promise<readonly OffsetRange[]> {
  const { stdout } = await suite.admin('topicStatus', '-t', topic)
  const rows = stdout.matchAll(/^\S+\s+(?<queueId>\d+)\s+(?<min>\d+)\s+(?<max>\d+)\s/gm)
  return [...rows].map(({ groups = {} }) => ({
    queueId: Number(groups['queueId']),
    min: Number(groups['min']),
    max: Number(groups['max']),
  }))
}

function countIn(ranges: readonly OffsetRange[]): number {
  return ranges.reduce((sum, { min, max }) => sum + max - min, 0)
}
