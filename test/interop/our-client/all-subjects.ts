import { describe } from 'vitest'
import type { Side } from '../cluster.ts'
import { Suite } from '../suite.ts'
import { testCapabilities } from './capabilities.ts'
import { testMixedGroup } from './mixed-group.ts'
import { testProducer } from './producer.ts'
import { testDeliveryTimes, testRefusedRecall } from './timed.ts'
import { testTransactions } from './transactions.ts'

const SETTINGS = {
  traceTopicEnable: 'true',
  recallMessageEnable: 'true',
  // The broker checks open transactions within seconds.
  transactionTimeOut: '1000',
  transactionCheckInterval: '1000',
}

/** Tests of Agena's client beside Java's. They share one broker, and no topics or groups. */
export function testOurClient(side: Side): void {
  const suite = new Suite(side, SETTINGS)
  describe('as a producer', () => testProducer(suite))
  describe('with requests, traces and namespaces', () => testCapabilities(suite))
  describe('in a group', () => testMixedGroup(suite))
  describe('with transactional messages', () => testTransactions(suite))
  describe('with messages for any time', () => testDeliveryTimes(suite))
  if (side === 'java') describe('on a broker without recalls', () => testRefusedRecall(suite))
}
