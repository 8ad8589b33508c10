/**
 * Goal: a group that reads from a slave gets each message once after a reset of its offsets.
 * Method: a reader that follows the advice of each response, as consumers do.
 */
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

const MESSAGES = ['<0>', '<1>', '<2>']
const PULL_COUNT = 12

test.each([
  ['the master', 0],
  ['the slave', 1],
])('a reset whose next pull goes to %s repeats each message once', async (_, firstId) => {
  await using pair = new BrokerPair(undefined, ['slaveReadEnable=true'])
  await pair.startMaster()
  const { listenAddress } = await pair.startSlave()
  const addresses = [pair.masterAddress, listenAddress]
  const tell = async (code: number, fields: object, body?: string): Promise<void> => {
    const response = await pair.ask(
      pair.masterAddress,
      code,
      { ...fields },
      Buffer.from(body ?? ''),
    )
    expect(response.code, response.remark).toBe(0)
  }
  for (const body of MESSAGES) await tell(RequestCode.SEND_MESSAGE_V2, sendFields('T'), body)
  const group = JSON.stringify({ groupName: 'readers', brokerId: 1 })
  await tell(RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, group)
  await tell(RequestCode.UPDATE_CONSUMER_OFFSET, { ...pullFields('T'), commitOffset: 3 })
  const reset = { topic: 'T', group: 'readers', timestamp: 0, isForce: true, queueId: 0, offset: 0 }
  await tell(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)
  await pair.caughtUp()
  await until(async () => {
    const asked = { consumerGroup: 'readers', topic: 'T', queueId: 0 }
    const { extFields } = await pair.ask(listenAddress, RequestCode.QUERY_CONSUMER_OFFSET, asked)
    return extFields.get('offset') === '0'
  })

  const received: string[] = []
  let [brokerId, queueOffset] = [firstId, MESSAGES.length]
  for (let count = 0; count < PULL_COUNT; count += 1) {
    const fields = pullFields('T', { queueOffset, maxMsgNums: 1 })
    const { body, extFields } = await pair.ask(
      addresses[brokerId]!,
      RequestCode.PULL_MESSAGE,
      fields,
    )
    received.push(...(body.toString('latin1').match(/<\d>/g) ?? []))
    brokerId = Number(extFields.get('suggestWhichBrokerId'))
    queueOffset = Number(extFields.get('nextBeginOffset'))
  }
  expect(received).toEqual(MESSAGES)
})
