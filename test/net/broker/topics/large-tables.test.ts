/** Goal: deletions and listings encode no entry again, and show every change. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { SubscriptionGroupConfig } from '../../../../net/protocol/subscription-group.ts'
import { TopicConfig } from '../../../../net/protocol/topic-config.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

/** Enough for a file with room. */
const NAMES = Array.from({ length: 1900 }, (_, at) => `Entry-${at}`)

afterEach(() => void vi.restoreAllMocks())

test.each([
  {
    file: 'topics.json',
    member: 'topicConfigTable',
    shape: TopicConfig,
    entries: { topicConfigList: NAMES.map((topicName) => ({ topicName })) },
    create: RequestCode.UPDATE_AND_CREATE_TOPIC_LIST,
    remove: RequestCode.DELETE_TOPIC_IN_BROKER,
    list: RequestCode.GET_ALL_TOPIC_CONFIG,
  },
  {
    file: 'subscriptionGroup.json',
    member: 'subscriptionGroupTable',
    shape: SubscriptionGroupConfig,
    entries: { groupConfigList: NAMES.map((groupName) => ({ groupName })) },
    create: RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
    remove: RequestCode.DELETE_SUBSCRIPTIONGROUP,
    list: RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG,
  },
])('$file', async ({ file, member, shape, entries, create, remove, list }) => {
  await using broker = await RunningStandalone.start()
  const expectEverywhere = async (names: readonly string[]) => {
    const whole = await broker.ask(list, {})
    const page = await broker.ask(list, { topicSeq: 0, groupSeq: 0 })
    for (const json of [
      whole.body,
      page.body,
      readFileSync(join(broker.directory, 'config', file)),
    ]) {
      const keys = Object.keys(JSON.parse(json.toString())[member])
      expect(keys.filter((key) => key.startsWith('Entry-')).sort()).toEqual(names.toSorted())
    }
  }
  const { calls } = vi.spyOn(shape, 'write').mock
  await broker.ask(create, {}, Buffer.from(JSON.stringify(entries)))
  await expectEverywhere(NAMES)
  expect(calls.splice(0).length).toBeGreaterThanOrEqual(NAMES.length)
  await broker.ask(remove, { topic: NAMES[0]!, groupName: NAMES[0]! })
  await expectEverywhere(NAMES.slice(1))
  expect(calls).toHaveLength(0)
})
