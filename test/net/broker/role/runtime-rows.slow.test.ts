import { expect, test } from 'vitest'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { KVTable } from '../../../../net/protocol/runtime-info.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'

test('a slave reports every request queue that its master reports', async () => {
  await using pair = new BrokerPair()
  const brokers = [await pair.startMaster(), await pair.startSlave()]
  const [ofMaster, ofSlave] = await Promise.all(
    brokers.map(async ({ address }) => {
      const { body } = await pair.ask(address, RequestCode.GET_BROKER_RUNTIME_INFO, {})
      return new Map([...decodeBody(KVTable, body).table].filter(([key]) => /Queue[SCH]/.test(key)))
    }),
  )
  expect(ofSlave?.get('sendThreadPoolQueueCapacity')).toBe('10000')
  expect(ofSlave).toEqual(ofMaster)
})
