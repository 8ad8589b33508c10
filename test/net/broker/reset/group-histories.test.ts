import { expect, test } from 'vitest'
import {
  GroupHistories,
  type GroupHistoryParts,
} from '../../../../net/broker/reset/group-histories.ts'
import { GroupHistory } from '../../../../net/protocol/group-history.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { requestOf } from '../../../helpers/request-of.ts'

function open() {
  let [offset, nowMs] = [2, 0]
  const histories = new GroupHistories({
    clock: () => (nowMs += 10),
    clients: { onSubscribed: () => undefined },
    groups: { has: () => true, onChange: () => undefined },
    offsets: { get: () => offset },
    topics: { find: () => undefined },
  } as unknown as GroupHistoryParts)
  const reset = (to: number) => {
    histories.noteReset('G', 'T', 0, to)
    offset = to
  }
  const read = () => {
    const [code, respond] = histories.routes[0]!
    const response = respond(requestOf(code, { group: 'G', topic: 'T' }), undefined as never)
    return decodeBody(GroupHistory, (response as RemotingCommand).body)
  }
  return { histories, read, reset }
}

test('a reset backwards takes back what an earlier one has skipped', () => {
  const { read, reset } = open()
  reset(9)
  expect(read().skipped).toMatchObject([{ from: 2, to: 9 }])
  reset(5)
  expect(read().skipped).toMatchObject([{ from: 2, to: 5 }])
  reset(2)
  expect(read().skipped).toEqual([])
})

test('a history begins after the resets that it has forgotten', () => {
  const { histories, read, reset } = open()
  reset(3)
  const { timestamp } = read().skipped[0]!
  for (let to = 4; to < 4 + 1024; to += 1) reset(to)
  const full = read()
  expect([full.skipped.length, full.sinceTimestamp]).toEqual([1024, timestamp + 1])
  histories.onPromotion()
  expect(read().sinceTimestamp).toBeGreaterThan(full.skipped.at(-1)!.timestamp)
})
