/** Goal: the console shows no throughput of 0 for a consumer that does not measure any. */
import { expect, test } from 'vitest'
import { reportsRates } from '../../../net/console/watch/inspection.ts'
import { GRPC_PROPERTY } from '../../../net/protocol/consumer-running-info.ts'

test.each<[string, boolean, Record<string, string>]>([
  ['push', true, { PROP_CONSUME_TYPE: 'CONSUME_PASSIVELY' }],
  ['popping push', true, { PROP_CONSUME_TYPE: 'CONSUME_POP', PROP_THREADPOOL_CORE_SIZE: '20' }],
  ['pull', false, { PROP_CONSUME_TYPE: 'CONSUME_ACTIVELY' }],
  ['simple', false, { PROP_CONSUME_TYPE: 'CONSUME_POP' }],
  ['gRPC', false, { PROP_CONSUME_TYPE: 'CONSUME_PASSIVELY', [GRPC_PROPERTY]: 'true' }],
])('a %s consumer reports rates: %s', (_, expected, properties) => {
  expect(reportsRates({ properties: new Map(Object.entries(properties)) })).toBe(expected)
})
