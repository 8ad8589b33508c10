/** Without `minInSyncReplicas`, a group that has had three brokers keeps two copies. */
import { expect, it } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { LocalGroup } from '../../../helpers/replicas/local-group.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'
import { LiveController } from '../../controller/live-controller.ts'
import { MemoryGroupStore } from '../../controller/memory-group-store.ts'

const SETTINGS = ['controllerHeartBeatTimeoutMills=20000', 'waitTimeMillsInSendQueue=10000']

/** A group whose master is `one`, and has acknowledged a send after each start of a member. */
async function grownGroup(names: readonly string[], settings: readonly string[] = []) {
  const store = new MemoryGroupStore()
  const live = await LiveController.start(store)
  const control = {
    controller: live.address,
    [Symbol.asyncDispose]: () => live[Symbol.asyncDispose](),
  }
  const all = [...SETTINGS, ...settings]
  const group = new LocalGroup({ control, brokerName: 'g', clusterName: 'c', settings: all })
  const send = async () =>
    (await group.ask('one', RequestCode.SEND_MESSAGE_V2, sendFields('T'), Buffer.from('a'))).code
  const whenInSync = (count: number) => until(() => store.state('g')?.set.length === count)
  for (const [at, name] of names.entries()) {
    await group.startBroker(name)
    await whenInSync(at + 1)
    expect(await send()).toBe(ResponseCode.SUCCESS)
  }
  return Object.assign(group, { send, whenSetHas: whenInSync, controllerAddress: live.address })
}

it('never acknowledges alone, also after a restart, until members are removed', async () => {
  await using group = await grownGroup(['one', 'two', 'three'])
  await group.kill('three')
  await group.whenSetHas(2)
  expect(await group.send()).toBe(ResponseCode.SUCCESS)

  await group.kill('two')
  await group.stop('one')
  await group.startBroker('one', ['slaveTimeout=2000'])
  expect(await group.send()).toBe(ResponseCode.FLUSH_SLAVE_TIMEOUT)

  const removal = { brokerName: 'g', brokerControllerIdsToClean: '2;3', isCleanLivingBroker: true }
  await group.ask(group.controllerAddress, RequestCode.CLEAN_BROKER_DATA, removal)
  await until(async () => (await group.send()) === ResponseCode.SUCCESS)
})

it.each([
  ['two brokers', ['one', 'two'], []],
  ['three with an explicit 1', ['one', 'two', 'three'], ['minInSyncReplicas=1']],
])('goes on alone in a group of %s', async (_, names, settings) => {
  await using group = await grownGroup(names, settings)
  for (const name of names.slice(1)) await group.kill(name)
  await group.whenSetHas(1)
  expect(await group.send()).toBe(ResponseCode.SUCCESS)
})

it('does not acknowledge a waiting send when the controller drops the last slave', async () => {
  await using group = await grownGroup(['one', 'two', 'three'])
  await group.kill('three')
  await group.whenSetHas(2)
  await group.kill('two')
  const { store } = group.brokers.get('one')!
  const { writtenOffset } = store.log
  const waiting = group.send()
  await until(() => store.log.writtenOffset > writtenOffset)
  const afterPowerLoss = {
    clusterName: 'c',
    brokerName: 'g',
    brokerId: 2,
    brokerAddress: group.member('two').address,
    mayLackMessages: true,
  }
  await group.ask(group.controllerAddress, RequestCode.CONTROLLER_REGISTER_BROKER, afterPowerLoss)
  await group.whenSetHas(1)
  expect(await waiting).not.toBe(ResponseCode.SUCCESS)
})
