/** Both brokers return the same ids for a batch that was sent without a client. */
import { afterAll, expect, test } from 'vitest'
import { encodeBatch } from '../../engine/format/batch-format.ts'
import { encodeProperties } from '../../engine/format/properties-codec.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { requestOf } from '../helpers/request-of.ts'
import { sendFields } from '../helpers/running-standalone.ts'
import { describeEachSideIfLong } from './lane.ts'
import { Suite } from './suite.ts'

const TOPIC = 'Batches'
const TIMEOUT_MS = 10_000

describeEachSideIfLong('the response to a batch', (side) => {
  const suite = new Suite(side)
  const client = new RemotingClient({})
  afterAll(() => client.close())

  test.each([
    ['has the unique key of the batch', new Map([['UNIQ_KEY', 'mine']]), 'mine'],
    ['has no unique key when the batch has none', new Map<string, string>(), undefined],
  ])('%s', async (_name, properties, transactionId) => {
    await suite.createTopic(TOPIC, 1)
    const fields = sendFields(TOPIC, { m: true, i: encodeProperties(properties).toString() })
    const messages = ['a', 'b'].map((text) => ({ body: Buffer.from(text), properties: new Map() }))
    const request = requestOf(RequestCode.SEND_BATCH_MESSAGE, fields, encodeBatch(messages))
    const response = await client.invoke(suite.cluster.broker, request, TIMEOUT_MS)
    expect(response.code).toBe(0)
    expect(response.extFields.get('msgId')?.split(',')).toHaveLength(2)
    expect(response.extFields.get('transactionId')).toBe(transactionId)
  })
})
