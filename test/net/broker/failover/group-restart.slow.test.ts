/** Goal: after a restart of a group, offsets are checked only if its master may lack messages. */
import { existsSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerGroup, NAMES } from '../../../helpers/broker-group.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

async function send(group: BrokerGroup): Promise<void> {
  const { code, remark } = await group.ask(
    group.master,
    RequestCode.SEND_MESSAGE_V2,
    sendFields('T'),
  )
  expect(code, remark).toBe(0)
}

async function hasNotedLoss(group: BrokerGroup): Promise<boolean> {
  await until(() => group.leaders.length === 1)
  return group.log.some((line) => line.includes('the log may have lost its end'))
}

test('a clean restart of all members is no loss', async () => {
  await using group = await BrokerGroup.start()
  await send(group)
  await Promise.all(NAMES.map((name) => group.stop(name)))
  await Promise.all(NAMES.map((name) => group.startBroker(name)))
  await group.whenWhole()
  await group.failOver()
  expect(await hasNotedLoss(group)).toBe(false)
})

test('a log that ends before its confirmed offset is one', async () => {
  await using group = await BrokerGroup.start(['minInSyncReplicas=1'], { names: ['one'] })
  await send(group)
  await group.stop('one')
  writeFileSync(group.path('one', 'agena/confirmed-offset'), '100000\n')
  await group.startBroker('one')
  expect(await hasNotedLoss(group)).toBe(true)
})

test('so is the removal of the in-sync set while the next master is stopped', async () => {
  await using group = await BrokerGroup.start(['minInSyncReplicas=1'], { names: ['one', 'two'] })
  await send(group)
  await until(() => !existsSync(group.path('two', 'agena/lost-end')))
  await group.stop('two')
  await until(() => group.stored.set.length === 1)
  await send(group)
  await group.stop('one')
  // The next controller has never heard the confirmed offset.
  await group.restartController()
  const removal = { brokerName: 'g', brokerControllerIdsToClean: '1', isCleanLivingBroker: true }
  await group.ask(group.controllerAddress, RequestCode.CLEAN_BROKER_DATA, removal)
  await group.startBroker('two')
  expect(await hasNotedLoss(group)).toBe(true)
})
