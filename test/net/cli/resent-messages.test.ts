import { expect, test } from 'vitest'
import { importedMessage } from '../../../net/cli/transfer/imported-message.ts'
import { targetQueue } from '../../../net/cli/transfer/resent-messages.ts'

const queuesOf = (names: string[], length: number) =>
  names.flatMap((brokerName) =>
    Array.from({ length }, (_, queueId) => ({ topic: 'T', brokerName, queueId })),
  )

test('a topic of the same shape gets each queue at the same place', () => {
  const queues = queuesOf(['a', 'b'], 4)
  expect(queues.map((queue) => targetQueue({ ...queue, shard: undefined }, queues))).toEqual(queues)
  expect(targetQueue({ brokerName: undefined, shard: 1, queueId: 2 }, queues)).toBe(queues[6])
})

test.each([
  [['a', 'b'], 4, ['x', 'y'], 4],
  [['a'], 8, ['x', 'y'], 4],
  [['a', 'b'], 4, ['x'], 3],
])('queues of %j × %i use all of %j × %i', (sources, sourceCount, targets, targetCount) => {
  const queues = queuesOf(targets, targetCount)
  const used = queuesOf(sources, sourceCount).map((queue) =>
    targetQueue({ ...queue, shard: undefined }, queues),
  )
  expect(new Set(used).size).toBe(queues.length)
})

test.each([
  [{ tags: 'new' }, 'tags is "new", but properties.TAGS is "old"'],
  [{ keys: ['a'] }, 'keys is "a", but properties.KEYS is "a  b"'],
])('an edit of only %j is rejected', (edit, message) => {
  const properties = { TAGS: 'old', KEYS: 'a  b' }
  const printed = { body: '', tags: 'old', keys: ['a', 'b'], properties }
  const read = (members: object) =>
    importedMessage(JSON.stringify(members), 'T', () => {}, 'broker')
  expect(read(printed)).toMatchObject({ tags: 'old', keys: ['a', 'b'] })
  expect(() => read({ ...printed, ...edit })).toThrow(message)
})
