/** Goal: a group notices that its controller is gone, and a new one elects no member that lags. */
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { problemCodes } from '../../../helpers/problem-codes.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

const PAIR = { names: ['one', 'two'] }

test('a former master that starts first waits for the member that has gone on', async () => {
  await using group = await BrokerGroup.start(['minInSyncReplicas=1'], PAIR)
  await group.failOver()
  await until(
    async () => (await group.ask('two', RequestCode.SEND_MESSAGE_V2, sendFields('T'))).code === 0,
  )
  const { epoch } = group.stored
  await group.stop('two')
  await group.replaceController()
  const starting = group.startBroker('one')
  await until(() => group.log.some((line) => /waits for broker .*2 of its last/.test(line)))
  await Promise.all([starting, group.startBroker('two')])
  await group.whenWhole()
  expect(group.stored).toMatchObject({ master: 2, epoch: epoch + 1 })
  expect(await group.logEnd(group.member('one'))).toBeGreaterThan(0)
})

test('health fails without a successor, and without a controller', async () => {
  await using group = await BrokerGroup.start(['minInSyncReplicas=1', 'totalReplicas=2'], PAIR)
  const problems = (name: string) =>
    expect.poll(() => problemCodes(group.broker(name).healthChecks()))
  await group.stop('two')
  await problems('one').toContain('NO_FAILOVER')
  await group.bringBack('two')
  await problems('one').not.toContain('NO_FAILOVER')
  await group.stopController()
  for (const name of PAIR.names) await problems(name).toContain('NO_FAILOVER')
})
