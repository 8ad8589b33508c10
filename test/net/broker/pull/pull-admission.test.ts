/** Pulls whose consumer has a newer filter than the broker. */
import { expect, test } from 'vitest'
import type { ConsumerFilters } from '../../../../net/broker/filter/consumer-filters.ts'
import type { BrokerConfig } from '../../../../net/broker/options/broker-options.ts'
import { BrokerSettings } from '../../../../net/broker/options/broker-settings.ts'
import {
  PullAdmission,
  type PullAdmissionParts,
} from '../../../../net/broker/pull/pull-admission.ts'
import { Pull, type PullServer } from '../../../../net/broker/pull/pull-request.ts'
import { PERM_READ } from '../../../../net/broker/topics/permission.ts'
import type { TopicConfigs } from '../../../../net/broker/topics/topic-configs.ts'
import type { SubscriptionData } from '../../../../net/protocol/heartbeat.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'

const SUBSCRIPTION: SubscriptionData = {
  classFilterMode: false,
  topic: 'T',
  subString: 'a > 1',
  tagsSet: [],
  codeSet: [],
  subVersion: 2,
  expressionType: 'SQL92',
}

const VERSION = { counter: 0 }
const GROUPS = {
  dataVersion: VERSION,
  find: () => ({ consumeEnable: true }),
  get: () => undefined,
  mayRead: () => true,
} as unknown as PullAdmissionParts['groups']

/** What a group's pull of a version meets where the filter that is kept has another. */
function pulled(subVersion: number, filterVersion: number): unknown {
  const filter = { matchesTagsCode: () => true }
  const topic = { isReadable: true, config: { readQueueNums: 1 } }
  const admission = new PullAdmission({
    offsets: { queuesOf: () => new Map() },
    config: { brokerPermission: PERM_READ, enablePropertyFilter: true } as BrokerConfig,
    settings: new BrokerSettings({} as BrokerConfig),
    topics: { findForReading: () => topic, dataVersion: VERSION } as unknown as TopicConfigs,
    groups: GROUPS,
    clients: { version: 0, consumerGroup: () => undefined, subscriptionOf: () => SUBSCRIPTION },
    filters: {
      get: () => ({ data: { clientVersion: filterVersion }, filter }),
    } as unknown as ConsumerFilters,
  })
  const names = { group: '', topic: '', expressionType: '' }
  const fields = { names, queueId: 0, sysFlag: 0, subVersion } as never
  const pull = new Pull(fields, {} as Connection, {} as BrokerConfig, {} as PullServer)
  try {
    admission.admit(pull)
  } catch (error) {
    return (error as { responseCode?: number }).responseCode
  }
  return pull.filter === filter
}

test.each([
  [2, 2, true],
  [1, 2, true],
  [2, 1, ResponseCode.FILTER_DATA_NOT_LATEST],
  [3, 3, ResponseCode.SUBSCRIPTION_NOT_LATEST],
])('a pull of version %i beside a filter of version %i: %s', (subVersion, version, expected) => {
  expect(pulled(subVersion, version)).toBe(expected)
})
