import { expect, test } from 'vitest'
import { unlessGate } from '../helpers/rotation.ts'
import type { Side } from './cluster.ts'
import type { OutgoingMessage } from './java-toolbox.ts'
import { describeWithJava } from './lane.ts'
import { smallSegmentSettings } from './small-segments.ts'
import { contents, long, numbered, Suite } from './suite.ts'

const FAR_FUTURE = String(Number.MAX_SAFE_INTEGER)

describeWithJava('Agena on a store of Apache RocketMQ', () => exchange('java', 'agena'))
describeWithJava('Apache RocketMQ on a store of Agena', () => exchange('agena', 'java'))

function exchange(writer: Side, reader: Side): void {
  const suite = new Suite(writer, smallSegmentSettings)

  test.each([...unlessGate('stop' as const), 'kill'] as const)(
    'keeps every message after a %s',
    async (end) => {
      const topic = `Handover-${end}`
      const written = await writeStore(suite, topic)
      await suite.cluster[end]()
      await suite.continueWith(reader)

      const added = numbered('added', 6)
      await suite.produce(topic, added)
      const all = await suite.readTopic(topic, written.length + added.length)
      expect(contents(all)).toEqual(contents([...written, ...added]))
      // One message of each name. The query uses the index that the other side has built.
      expect(await countByKey(suite, topic, 'key-3')).toBe(4)
      // A killed broker may have lost the offsets of the last seconds.
      if (end === 'stop') {
        const rest = [...numbered('late', 10), ...added]
        const received = await suite.consume({ topic, group: `G-${topic}` }, rest.length)
        expect(contents(received)).toEqual(contents(rest))
      }
      await suite.cluster.stop()
      await suite.continueWith(writer)
      expect(contents(await suite.readTopic(topic, all.length))).toEqual(contents(all))
    },
  )
}

/** Fills a topic with messages and a batch. A group consumes all but the last ten messages. */
async function writeStore(suite: Suite, topic: string): Promise<readonly OutgoingMessage[]> {
  const singles = long('long', 60)
  const batch = numbered('batch', 20)
  await suite.createTopic(topic, 3)
  await suite.produce(topic, singles)
  await suite.produce(topic, batch, 'batch')
  await suite.consume({ topic, group: `G-${topic}` }, singles.length + batch.length)
  const late = numbered('late', 10)
  await suite.produce(topic, late)
  return [...singles, ...batch, ...late]
}

async function countByKey(suite: Suite, topic: string, key: string): Promise<number> {
  const words = ['-t', topic, '-k', key, '-e', FAR_FUTURE]
  const { stdout } = await suite.admin('queryMsgByKey', ...words)
  return stdout.split('\n').filter((line) => line !== '' && !line.startsWith('#')).length
}
