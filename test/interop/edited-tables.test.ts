/** Agena reads tables that were edited by hand like Apache RocketMQ. */
import { expect, test } from 'vitest'
import { decodeFile } from '../../net/protocol/json-file.ts'
import { TopicConfigTable } from '../../net/protocol/topic-config.ts'
import { EDITED_TOPICS } from '../helpers/edited-topics.ts'
import { describeWithJava } from './lane.ts'
import { borrowToolbox } from './shared-toolbox.ts'

describeWithJava('topics.json', () => {
  test('is read like in Java after any edit', async () => {
    await using java = await borrowToolbox()
    for (const [edit, text] of EDITED_TOPICS) {
      expect(readByAgena(text), edit).toEqual(await java.ask('topicsRead', { text }))
    }
  })
})

function readByAgena(text: string): object {
  const { dataVersion, topicConfigTable } = decodeFile(TopicConfigTable, Buffer.from(text))
  const topics = [...topicConfigTable].map(([name, config]) => {
    const { order, perm, readQueueNums, writeQueueNums } = config
    return [name, { order, perm, readQueueNums, writeQueueNums }]
  })
  return { timestamp: dataVersion?.timestamp, topics: Object.fromEntries(topics) }
}
