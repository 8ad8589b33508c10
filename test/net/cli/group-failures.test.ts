/** Goal: `agena health` names a shard whose messages have no replica, although others have one. */
import { expect, test } from 'vitest'
import { groupFailures } from '../../../net/cli/health/group-failures.ts'
import { NO_DETAILS } from '../../../net/protocol/health.ts'

/** `a` and `a-1` are shards, and `b` is a separate broker. */
function failuresWith(...replicated: string[]): string[] {
  const groups = ['a', 'a-1', 'b'].map((name) => {
    const ids = replicated.includes(name) ? [0, 1] : [0]
    return [name, { brokerAddrs: new Map(ids.map((id) => [id, `${name}:${id}`])) }] as const
  })
  const brokers = [['a', 'a-1'], ['b']].flatMap((names) => {
    const expected = names.map((brokerName) => ({ brokerName, count: 1 }))
    return names.map((brokerName) => ({ ...NO_DETAILS, brokerName, expected }))
  })
  const failures = groupFailures([{ ...NO_DETAILS, registered: new Map(groups) }, ...brokers])
  return failures.map(({ brokerName, checks }) => `${brokerName} ${checks[0]!.code}`)
}

test('a shard needs a slave if another one has one', () => {
  expect(failuresWith('a')).toEqual(['a-1 SHARD_NOT_REPLICATED'])
  expect([failuresWith(), failuresWith('b'), failuresWith('a', 'a-1')]).toEqual([[], [], []])
})
