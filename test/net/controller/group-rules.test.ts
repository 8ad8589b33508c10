/** The refusals have the codes of RocketMQ's controller. */
import { describe, expect, it } from 'vitest'
import {
  adoptMember,
  alterSet,
  applyBrokerId,
  type Candidate,
  elect,
  electFirst,
  handOver,
  hasLiveMaster,
  Refusal,
  registerBroker,
  removeBrokers,
  replaceMaster,
  type SetChange,
} from '../../../net/controller/group-rules.ts'
import type { GroupState } from '../../../net/controller/group-state.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'

const LIVE: Candidate = { heardEpoch: 0, epoch: 3, maxOffset: 100, priority: 1 }

/** Three brokers, of which 1 leads and 2 has all messages. */
const GROUP: GroupState = {
  cluster: 'c',
  master: 1,
  epoch: 3,
  set: [1, 2],
  setEpoch: 7,
  min: 1,
  next: 4,
  brokers: new Map([1, 2, 3].map((id) => [id, { address: `h:${id}`, code: `code-${id}` }])),
}

function live(...ids: readonly (readonly [number, Partial<Candidate>])[]): Map<number, Candidate> {
  return new Map(ids.map(([id, changes]) => [id, { ...LIVE, ...changes }]))
}

const ALL = live([1, {}], [2, {}], [3, {}])

function codeOf(result: GroupState | Refusal): ResponseCode | undefined {
  return result instanceof Refusal ? result.code : undefined
}

describe('a new broker', () => {
  const first = { cluster: 'c', brokerId: 1, address: 'h:1', checkCode: 'code-1' }

  it('makes a group, gets the next id, and may repeat its application', () => {
    const group = applyBrokerId(undefined, first) as GroupState
    expect(group).toMatchObject({ epoch: 0, set: [], next: 2, master: undefined })
    expect(applyBrokerId(group, first)).toBe(group)
    const second = applyBrokerId(group, { ...first, brokerId: 2, checkCode: 'x' })
    expect(second).toMatchObject({ next: 3 })
  })

  it('gets no id of another one, and as the first no other id than 1', () => {
    const stranger = { ...first, checkCode: 'x' }
    expect(codeOf(applyBrokerId(GROUP, stranger))).toBe(ResponseCode.CONTROLLER_BROKER_ID_INVALID)
    const later = { ...first, brokerId: 2 }
    expect(codeOf(applyBrokerId(undefined, later))).toBe(ResponseCode.CONTROLLER_BROKER_ID_INVALID)
  })

  it('becomes the first master when it asks', () => {
    const group = applyBrokerId(undefined, first) as GroupState
    expect(electFirst(group, 1)).toMatchObject({ master: 1, epoch: 1, set: [1], setEpoch: 1 })
    expect(codeOf(electFirst(group, 2))).toBe(ResponseCode.CONTROLLER_BROKER_NEED_TO_BE_REGISTERED)
    expect(codeOf(electFirst(GROUP, 2))).toBe(ResponseCode.CONTROLLER_ELECT_MASTER_FAILED)
  })
})

describe('a broker that registers', () => {
  const clean = { address: 'h:2', inSyncMin: undefined, mayLackMessages: false }

  it('changes nothing when its address is known', () => {
    expect(registerBroker(GROUP, { ...clean, brokerId: 2 }, ALL)).toBe(GROUP)
    const moved = registerBroker(GROUP, { ...clean, brokerId: 2, address: 'new:2' }, ALL)
    expect((moved as GroupState).brokers.get(2)).toEqual({ address: 'new:2', code: 'code-2' })
    const unknown = registerBroker(GROUP, { ...clean, brokerId: 9 }, ALL)
    expect(codeOf(unknown)).toBe(ResponseCode.CONTROLLER_BROKER_NEED_TO_BE_REGISTERED)
  })

  it('ends its earlier requests when it is the master', () => {
    const master = registerBroker(GROUP, { ...clean, address: 'h:1', brokerId: 1 }, ALL)
    expect(master).toEqual({ ...GROUP, setEpoch: 8 })
  })

  it('leaves the set when it may lack messages, and leads no longer', () => {
    const lossy = { ...clean, mayLackMessages: true }
    const slave = registerBroker(GROUP, { ...lossy, brokerId: 2 }, ALL)
    expect(slave).toMatchObject({ master: 1, set: [1], epoch: 4, setEpoch: 8 })
    const master = registerBroker(GROUP, { ...lossy, brokerId: 1 }, ALL)
    expect(master).toMatchObject({ master: 2, set: [2], epoch: 4, setEpoch: 8 })
    const nobody = registerBroker(GROUP, { ...lossy, brokerId: 1 }, live())
    expect(nobody).toMatchObject({ master: undefined, set: [2], epoch: 4 })
    const alone = registerBroker({ ...GROUP, set: [1] }, { ...lossy, brokerId: 1 }, ALL)
    expect(alone).toMatchObject({ master: 1, set: [1], epoch: 4 })
  })
})

describe('a lost master', () => {
  const group = { ...GROUP, set: [1, 2, 3] }

  it('is replaced by a live member of the set, the one with the most messages', () => {
    const ends = live([2, { maxOffset: 5 }], [3, { maxOffset: 2 ** 40 }])
    expect(replaceMaster(group, ends)).toMatchObject({ master: 3, epoch: 4, set: [2, 3] })
    expect(replaceMaster(GROUP, ends)).toMatchObject({ master: 2, set: [2], setEpoch: 8 })
  })

  it('still leads while a slave hears it', () => {
    expect(hasLiveMaster(GROUP, live([1, {}]))).toBe(true)
    expect(hasLiveMaster(GROUP, live([2, {}], [3, { heardEpoch: 2 }]))).toBe(false)
    expect(hasLiveMaster(GROUP, live([2, {}], [3, { heardEpoch: 3 }]))).toBe(true)
    expect(hasLiveMaster({ ...GROUP, master: undefined }, ALL)).toBe(false)
  })

  it('is rather replaced by a broker that acknowledges only what all have', () => {
    const strict = live([2, {}], [3, { maxOffset: 2 ** 40, heardEpoch: undefined }])
    expect(replaceMaster(group, strict)).toMatchObject({ master: 2 })
  })

  it('is rather replaced by a broker that is not rebuilding, if their logs are equal', () => {
    const rebuilding = { backlogBytes: 9 * 2 ** 30 }
    const busy = { backlogBytes: 2 ** 20 }
    const masterOf = (
      two: Partial<Candidate>,
      three: Partial<Candidate>,
      state: GroupState = group,
    ) => (replaceMaster(state, live([2, two], [3, three])) as GroupState).master
    expect(masterOf(rebuilding, busy)).toBe(3)
    expect(masterOf(rebuilding, { backlogBytes: 2 ** 30 })).toBe(3)
    expect(masterOf(busy, { backlogBytes: 0 })).toBe(2)
    expect(masterOf(rebuilding, { maxOffset: 99 })).toBe(2)
    expect(masterOf(rebuilding, {}, GROUP)).toBe(2)
  })

  it('is replaced by a broker that cannot write only if no other has as much', () => {
    const whole = { ...GROUP, set: [1, 2, 3] }
    const full = { canWrite: false }
    expect(replaceMaster(whole, live([2, full], [3, {}]))).toMatchObject({ master: 3 })
    expect(replaceMaster(whole, live([2, full], [3, { maxOffset: 99 }]))).toMatchObject({
      master: 2,
    })
    expect(handOver(whole, 2, live([2, full]), 1)).toBeInstanceOf(Refusal)
    expect(handOver(whole, 2, live([2, full]))).toMatchObject({ master: 2 })
  })

  it('stays in the set when the group needs as many copies', () => {
    expect(replaceMaster({ ...GROUP, min: 2 }, ALL)).toMatchObject({ master: 2, set: [1, 2] })
  })

  it('is not replaced by a broker that may lack messages', () => {
    const refusal = replaceMaster(GROUP, live([1, {}], [3, {}]))
    expect(codeOf(refusal)).toBe(ResponseCode.CONTROLLER_ELECT_MASTER_FAILED)
  })
})

it('an administrator hands a group over to a live member of the set only', () => {
  expect(handOver(GROUP, 2, ALL)).toMatchObject({ master: 2, set: [1, 2], epoch: 4 })
  expect(handOver(GROUP, 2, ALL, 1)).toMatchObject({ master: 2, set: [2] })
  expect(handOver({ ...GROUP, min: 2 }, 2, ALL, 1)).toMatchObject({ master: 2, set: [1, 2] })
  expect(handOver(GROUP, 1, ALL)).toBe(GROUP)
  expect(codeOf(handOver(GROUP, 3, ALL))).toBe(ResponseCode.CONTROLLER_ELECT_MASTER_FAILED)
  expect(codeOf(handOver(GROUP, 2, live()))).toBe(ResponseCode.CONTROLLER_ELECT_MASTER_FAILED)
})

describe('a change of the set', () => {
  const change: SetChange = { master: 1, epoch: 3, setEpoch: 7, set: [3, 1, 2] }

  it('raises its epoch, even when the set stays', () => {
    expect(alterSet(GROUP, change, ALL)).toMatchObject({ set: [1, 2, 3], setEpoch: 8, epoch: 3 })
    expect(alterSet(GROUP, { ...change, set: [1, 2] }, ALL)).toMatchObject({ setEpoch: 8 })
  })

  it.each<[keyof typeof ResponseCode, Partial<SetChange>]>([
    ['CONTROLLER_INVALID_MASTER', { master: 2 }],
    ['CONTROLLER_FENCED_MASTER_EPOCH', { epoch: 2 }],
    ['CONTROLLER_FENCED_SYNC_STATE_SET_EPOCH', { setEpoch: 6 }],
    ['CONTROLLER_INVALID_REPLICAS', { set: [1, 9] }],
    ['CONTROLLER_ALTER_SYNC_STATE_SET_FAILED', { set: [2, 3] }],
  ])('is refused with %s', (code, flaw) => {
    expect(codeOf(alterSet(GROUP, { ...change, ...flaw }, ALL))).toBe(ResponseCode[code])
  })

  it('adds no dead broker, leaves enough copies, and needs a group', () => {
    const dead = alterSet(GROUP, change, live([1, {}], [2, {}]))
    expect(codeOf(dead)).toBe(ResponseCode.CONTROLLER_BROKER_NOT_ALIVE)
    const few = alterSet({ ...GROUP, min: 2 }, { ...change, set: [1, 1] }, ALL)
    expect(codeOf(few)).toBe(ResponseCode.CONTROLLER_ALTER_SYNC_STATE_SET_FAILED)
    const none = alterSet(undefined, change, ALL)
    expect(codeOf(none)).toBe(ResponseCode.CONTROLLER_ALTER_SYNC_STATE_SET_FAILED)
  })
})

describe('brokers that are lost for good', () => {
  const remove = (ids: readonly number[] | undefined, more = live(), evenLiving = false) =>
    removeBrokers(GROUP, { ids, evenLiving }, more)

  it('leave the group, and a master among them is replaced by who has all messages', () => {
    const left = remove([1], live([2, {}], [3, {}])) as GroupState
    expect(left).toMatchObject({ master: undefined, set: [2], epoch: 4, setEpoch: 8 })
    expect([...left.brokers.keys()]).toEqual([2, 3])
    expect(replaceMaster(left, live([2, {}], [3, {}]))).toMatchObject({ master: 2 })
  })

  it('take messages with them when no other broker has all', () => {
    expect(remove([1, 2], live([3, {}]))).toMatchObject({ master: undefined, set: [3] })
  })

  it('end the group when they were all, and the next one has later epochs', () => {
    const empty = remove(undefined) as GroupState
    expect(empty).toMatchObject({ next: 1, set: [], epoch: 4 })
    const first = { cluster: 'c', brokerId: 1, address: 'h:1', checkCode: 'x' }
    const group = applyBrokerId(empty, first) as GroupState
    expect(electFirst(group, 1)).toMatchObject({ master: 1, set: [1], epoch: 5 })
  })

  it('are not removed while they live, unless that is asked for', () => {
    const refusal = ResponseCode.CONTROLLER_INVALID_CLEAN_BROKER_METADATA
    expect(codeOf(remove([1], ALL))).toBe(refusal)
    expect(remove([1], ALL, true)).toMatchObject({ set: [2] })
    expect(codeOf(removeBrokers(undefined, { ids: [1], evenLiving: true }, ALL))).toBe(refusal)
  })
})

describe('a group of an earlier controller', () => {
  const FAILED = ResponseCode.CONTROLLER_ELECT_MASTER_FAILED
  const adopt = (state: GroupState | undefined, brokerId: number, epoch: number, set: number[]) =>
    adoptMember(state, { cluster: 'c', brokerId, address: 'h:1' }, { epoch, setEpoch: 1, set })!

  it('waits for the newest set that a member knows, and elects its longest log', () => {
    const two = adopt(adopt(undefined, 1, 2, [1, 2]), 2, 3, [2, 3])
    expect(codeOf(elect(two, { brokerId: 1, isNamed: false }, ALL))).toBe(FAILED)
    const longer = live([2, {}], [3, { maxOffset: 101 }])
    expect(replaceMaster(adopt(two, 3, 3, [2, 3]), longer)).toMatchObject({
      master: 3,
      set: [3],
      epoch: 4,
    })
  })

  it('needs an administrator without a record, who cannot name a shorter log', () => {
    const group = adopt(adopt(undefined, 1, 3, []), 2, 3, [])
    const both = live([1, {}], [2, { maxOffset: 101 }])
    expect(codeOf(replaceMaster(group, both))).toBe(FAILED)
    expect(codeOf(elect(group, { brokerId: 1, isNamed: true }, both))).toBe(FAILED)
    expect(elect(group, { brokerId: 2, isNamed: true }, both)).toMatchObject({ master: 2 })
  })

  it('admits a late member outside the set, unless it is newer or was removed', () => {
    const led = replaceMaster(adopt(undefined, 1, 3, [1]), ALL) as GroupState
    const joined = adopt(led, 2, 2, [1, 2])
    expect([joined.brokers.has(2), joined.set, led.next > 3]).toEqual([true, [1], true])
    expect(adopt(led, 2, 4, [2])).toBe(led)
    const removed = removeBrokers(joined, { ids: [2], evenLiving: true }, ALL) as GroupState
    expect(adopt(removed, 2, 2, [1, 2])).toBe(removed)
    expect(adopt(GROUP, 4, 1, [4])).toBe(GROUP)
  })
})
