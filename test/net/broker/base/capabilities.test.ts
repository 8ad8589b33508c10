/**
 * Goal: every capability gets the events that it implements, and needs no others. Method:
 * capabilities with few members, which record their calls.
 */
import { expect, test } from 'vitest'
import { Capabilities } from '../../../../net/broker/base/capabilities.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'

const CONNECTION = {} as Connection

test('events come in the order of the list', () => {
  const calls: string[] = []
  const all = new Capabilities([
    {
      onTopicChange: (topic, isDeleted) => calls.push(`${topic}: ${isDeleted}`),
      everySecond: (nowMs) => calls.push(`first at ${nowMs}`),
    },
    {
      onSettingsChange: (fields) => calls.push([...fields].join()),
      onSubscriptionChange: (group, topic) => calls.push(`${group} of ${topic}`),
    },
    {
      everySecond: (nowMs) => calls.push(`second at ${nowMs}`),
      onConnectionClosed: () => calls.push('closed'),
    },
  ])
  all.onTopicChange('orders', true)
  all.onSettingsChange(new Set(['brokerPermission']))
  all.onSubscriptionChange('shop', 'orders')
  all.everySecond(7)
  all.onConnectionClosed(CONNECTION)
  expect(calls).toEqual([
    'orders: true',
    'brokerPermission',
    'shop of orders',
    'first at 7',
    'second at 7',
    'closed',
  ])
})

test('the runtime table has the rows of all', () => {
  const all = new Capabilities([
    { runtimeRows: () => [['a', 1]] },
    {},
    { runtimeRows: () => [['b', 2]] },
  ])
  expect(all.runtimeRows()).toEqual([
    ['a', 1],
    ['b', 2],
  ])
})

test('tables are saved after the last work, also when a capability fails to close', async () => {
  let written = 'nothing'
  let saved: string | undefined
  const table = {
    kind: 'local' as const,
    save: async () => {
      saved = written
      return true
    },
  }
  const all = new Capabilities([
    { tables: [table] },
    {
      close: async () => {
        await Promise.resolve()
        written = 'the last work'
        throw new Error('the disk is gone')
      },
    },
  ])
  await expect(all.close()).rejects.toThrow('the disk is gone')
  expect(saved).toBe('the last work')
})
