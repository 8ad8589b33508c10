/** Goal: no request keeps waiting with a filter that its consumer has replaced. */
import { expect, test } from 'vitest'
import { subscriptionOf } from '../../../../net/client/consumer/subscription.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { createTopic } from '../../grpc/broker-setup.ts'

const HOUR_MS = 3_600_000

test('another filter or topic, or leaving, ends the pops of that member only', async () => {
  await using broker = await RunningStandalone.start()
  await using first = new RemotingClient()
  await using second = new RemotingClient()
  const topic = await createTopic(broker, 'NORMAL')
  const selection = { consumerGroup: 'g', topic, queueId: -1 }
  const ask = (client: RemotingClient, code: number, fields: Fields, body?: Buffer) =>
    client.invoke(broker.server.broker.listenAddress, requestOf(code, fields, body), HOUR_MS)
  const subscribe = (client: RemotingClient, filter: string, version: number, name = topic) => {
    const subscriptionDataSet = [subscriptionOf(name, filter, version)]
    const consumerDataSet = [{ groupName: 'g', subscriptionDataSet }]
    const data = { clientID: client === first ? 'first' : 'second', consumerDataSet }
    return ask(client, RequestCode.HEART_BEAT, {}, Buffer.from(JSON.stringify(data)))
  }
  const waitingCount = async () =>
    (await broker.ask(RequestCode.POLLING_INFO, selection)).extFields.get('pollingNum')
  const popBy = async (client: RemotingClient) => {
    await subscribe(client, 'paid', 1)
    const times = { invisibleTime: HOUR_MS, pollTime: HOUR_MS, bornTime: 0 }
    const wanted = { maxMsgNums: 1, initMode: 0, expType: 'TAG', exp: 'paid' }
    return (await ask(client, RequestCode.POP_MESSAGE, { ...selection, ...times, ...wanted })).code
  }
  const pops = [first, second].map(popBy)
  await expect.poll(waitingCount).toBe('2')
  await subscribe(first, 'paid', 2)
  expect(await waitingCount()).toBe('2')
  await subscribe(first, '*', 3)
  expect(await waitingCount()).toBe('1')
  await subscribe(second, 'paid', 3, 'Other')
  pops.push(popBy(second))
  await expect.poll(waitingCount).toBe('1')
  await ask(second, RequestCode.UNREGISTER_CLIENT, { clientID: 'second', consumerGroup: 'g' })
  expect(await waitingCount()).toBe('0')
  for (const pop of pops) expect(await pop).toBe(ResponseCode.POLLING_TIMEOUT)
})
