import { describe, expect, it } from 'vitest'
import { ControllerError } from '../../../net/controller/errors.ts'
import { BrokerReplicasInfo, SyncStateSet } from '../../../net/protocol/controller.ts'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../../net/remoting/remoting-command.ts'
import { until } from '../../helpers/until.ts'
import { addressOf, type BrokerPeer, LiveController } from './live-controller.ts'
import { MemoryGroupStore } from './memory-group-store.ts'

const MASTER_1 = { masterBrokerId: 1, masterEpoch: 1 }

function fieldsOf({ extFields }: RemotingCommand): Readonly<Record<string, string>> {
  return Object.fromEntries(extFields)
}

interface Pair {
  readonly master: BrokerPeer
  readonly slave: BrokerPeer
}

/** Broker 1 leads, and broker 2 has all messages. */
async function startPair(live: LiveController): Promise<Pair> {
  const master = live.broker()
  const slave = live.broker()
  await master.join(1)
  await master.elect(1)
  await slave.join(2)
  expect(await master.alterSet(MASTER_1, [1, 2], 1)).toMatchObject({ code: 0 })
  return { master, slave }
}

describe('a group of brokers', () => {
  it('forms with the requests of a Java broker', async () => {
    await using live = await LiveController.start(new MemoryGroupStore())
    const first = live.broker()
    const metadata = await first.ask(RequestCode.CONTROLLER_GET_METADATA_INFO)
    expect(fieldsOf(metadata)).toMatchObject({ controllerLeaderAddress: live.address })
    const next = await first.ask(RequestCode.CONTROLLER_GET_NEXT_BROKER_ID)
    expect(fieldsOf(next)).toMatchObject({ nextBrokerId: '1' })
    expect(fieldsOf(await first.join(1))).not.toHaveProperty('masterBrokerId')
    expect(fieldsOf(await first.elect(1))).toEqual({
      masterBrokerId: '1',
      masterAddress: addressOf(1),
      masterEpoch: '1',
      syncStateSetEpoch: '1',
      defaultMinInSync: '1',
    })

    const second = live.broker()
    expect(fieldsOf(await second.join(2))).toMatchObject({ masterBrokerId: '1', masterEpoch: '1' })
    expect(await second.elect(2)).toMatchObject({
      code: ResponseCode.CONTROLLER_MASTER_STILL_EXIST,
    })
    const altered = await first.alterSet(MASTER_1, [2, 1], 1)
    expect(decodeBody(SyncStateSet, altered.body)).toEqual({
      syncStateSet: [1, 2],
      syncStateSetEpoch: 2,
    })
    const info = await second.ask(RequestCode.CONTROLLER_GET_REPLICA_INFO)
    expect(info.body).toEqual(altered.body)
  })

  it('is shown to administrators, who can name another master', async () => {
    await using live = await LiveController.start(new MemoryGroupStore())
    const { master } = await startPair(live)
    await live.broker().join(3)
    const names = Buffer.from('["g","unknown"]')
    const answer = await master.ask(RequestCode.CONTROLLER_GET_SYNC_STATE_DATA, {}, names)
    const { replicasInfoTable } = decodeBody(BrokerReplicasInfo, answer.body)
    expect([...replicasInfoTable.keys()]).toEqual(['g'])
    const group = replicasInfoTable.get('g')!
    expect(group.inSyncReplicas.map(({ brokerId }) => brokerId)).toEqual([1, 2])
    expect(group.notInSyncReplicas).toEqual([
      { brokerName: 'g', brokerId: 3, brokerAddress: addressOf(3), alive: true },
    ])
    const lacking = await master.elect(3, true)
    expect(lacking).toMatchObject({ code: ResponseCode.CONTROLLER_ELECT_MASTER_FAILED })
    expect(fieldsOf(await master.elect(2, true))).toMatchObject({ masterBrokerId: '2' })
  })
})

describe('a lost master', () => {
  it('is replaced when its connection closes', async () => {
    await using live = await LiveController.start(new MemoryGroupStore())
    const { master } = await startPair(live)
    await master.close()
    await until(() => live.notices.length > 0)
    expect(live.notices).toHaveLength(1)
    const [{ address, request }] = live.notices as [(typeof live.notices)[0]]
    expect(address).toBe(addressOf(2))
    expect(request.code).toBe(RequestCode.NOTIFY_BROKER_ROLE_CHANGED)
    expect(fieldsOf(request)).toMatchObject({ masterBrokerId: '2', masterEpoch: '2' })
    expect(decodeBody(SyncStateSet, request.body)).toMatchObject({ syncStateSet: [2] })
  })

  it('is replaced when its heartbeats stop', async () => {
    await using live = await LiveController.start(new MemoryGroupStore())
    const { master } = await startPair(live)
    await master.heartbeat(1, { heartbeatTimeoutMills: 100 })
    await until(() => live.notices.length > 0)
    const late = await master.alterSet(MASTER_1, [1], 2)
    expect(late).toMatchObject({ code: ResponseCode.CONTROLLER_INVALID_MASTER })
  })

  it('stays master while a slave hears it', async () => {
    const store = new MemoryGroupStore()
    await using live = await LiveController.start(store)
    const { master, slave } = await startPair(live)
    await slave.heartbeat(2, { heardMasterEpoch: 1 })
    await master.close()
    const refreshCount = store.refreshCount + 2
    await until(() => store.refreshCount >= refreshCount)
    expect(live.notices).toEqual([])
    await slave.heartbeat(2, { heardMasterEpoch: 0 })
    await until(() => live.notices.length > 0)
  })

  it('leads again when it returns, and nobody else has all messages', async () => {
    await using live = await LiveController.start(new MemoryGroupStore())
    const master = live.broker()
    await master.join(1)
    await master.elect(1)
    const slave = live.broker()
    await slave.join(2)
    await master.close()
    await until(() => live.controller.liveBrokers('g').size === 1)
    const refusal = await slave.elect(2)
    expect(refusal).toMatchObject({ code: ResponseCode.CONTROLLER_ELECT_MASTER_FAILED })
    const again = await live.broker().elect(1)
    expect(again).toMatchObject({ code: ResponseCode.CONTROLLER_MASTER_STILL_EXIST })
    expect(fieldsOf(again)).toMatchObject({ masterBrokerId: '1', masterEpoch: '1' })
  })

  it('is replaced once by several controllers', async () => {
    const store = new MemoryGroupStore()
    await using one = await LiveController.start(store)
    await using other = await LiveController.start(store)
    const { master } = await startPair(one)
    const [again, slave] = [other.broker(), other.broker()]
    await again.heartbeat(1)
    await slave.heartbeat(2)
    await Promise.all([master.close(), again.close()])
    const isTold = ({ notices }: LiveController): boolean =>
      notices.some(({ request }) => fieldsOf(request)['masterBrokerId'] === '2')
    await until(() => isTold(one) && isTold(other))
    expect((await store.read('g'))?.state).toMatchObject({ master: 2, epoch: 2 })
  })
})

it('no request is refused while the store is away, since it may still be granted', async () => {
  const store = new MemoryGroupStore()
  await using live = await LiveController.start(store)
  const { master } = await startPair(live)
  store.failure = new ControllerError('CONTROLLER_STORE_UNAVAILABLE', 'no answer')
  const answer = await master.alterSet(MASTER_1, [1], 2)
  expect(answer).toMatchObject({ code: ResponseCode.SYSTEM_ERROR, remark: 'no answer' })
})
