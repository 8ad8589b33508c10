import { expect, test } from 'vitest'
import { withReadableDump } from '../../../../net/broker/client-calls/readable-dump.ts'
import { ConsumerRunningInfo } from '../../../../net/protocol/consumer-running-info.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'

function keysShown(subscribed: readonly string[], called: readonly string[]) {
  const calls = called.map((topic) => `for 1.5 s: ${topic}, queue 0 on a\n  keys key-${topic}`)
  const jstack = ['Listener calls in progress: 2', ...calls, 'Node.js v26'].join('\n\n')
  const subscriptionSet = subscribed.map((topic) => ({ topic }))
  const body = Buffer.from(JSON.stringify({ jstack, subscriptionSet }))
  const shown = withReadableDump(body, (topic) => !topic.toLowerCase().includes('secret'))
  return decodeBody(ConsumerRunningInfo, shown).jstack!.match(/key-\S+|Node/g)
}

test.each([
  ['its topic', ['A', 'Secret'], ['Secret', 'A'], ['key-A']],
  ['a topic that was unsubscribed', ['A'], ['A', 'Secret'], ['key-A']],
  ['its namespace', ['secret%A'], ['A'], []],
  ['any topic of a retry', ['A', 'Secret', '%RETRY%g'], ['%RETRY%g'], []],
  ['nothing', ['A', '%RETRY%g'], ['%RETRY%g'], ['key-%RETRY%g']],
])('a call is hidden because of %s', (_, subscribed, called, keys) => {
  expect(keysShown(subscribed, called)).toEqual([...keys, 'Node'])
})
