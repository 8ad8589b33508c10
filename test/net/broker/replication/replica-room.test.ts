import { describe, expect, test } from 'vitest'
import { GroupCopies } from '../../../../net/broker/failover/group-copies.ts'
import { hasMoreRoom, serveSlaves } from '../../../../net/broker/replication/replica-room.ts'
import type { SlaveRoom } from '../../../../net/protocol/table-sync.ts'
import type { SlaveNeeds } from '../../../../workers/retention/retention-loop.ts'

const SEGMENT_BYTES = 1_000

describe('a master that lacks space', () => {
  const master = (isShortForSlaves = false) => {
    const retention = { isShortForSlaves, roomEndOffset: 50_000 }
    return { log: { segments: { segmentBytes: SEGMENT_BYTES } }, retention } as never
  }

  test.each([
    ['whose disk is as full', { needsSpace: true, endOffset: 51_000 }, false],
    ['whose crowded disk is much larger', { needsSpace: true, endOffset: 90_000 }, true],
    ['whose small disk is empty', { needsSpace: false, endOffset: 20_000 }, true],
    ['that keeps no room', { needsSpace: true, endOffset: undefined }, true],
    ['of an earlier release', undefined, true],
  ])('judges a slave %s', (_, room, expected) => {
    expect(hasMoreRoom(master(), room as SlaveRoom)).toBe(expected)
  })

  test('stays if any master would wait for the same full slave', () => {
    expect(hasMoreRoom(master(true), { needsSpace: false, endOffset: 90_000 } as SlaveRoom)).toBe(
      false,
    )
  })
})

describe('the elected master of brokers 1, 2 and 3', () => {
  const member = { inSyncMin: 2, view: { epoch: 7, self: 1, set: [1, 2, 3] } }
  const rule = new GroupCopies(member as never, {} as never)

  /** @param pollingIds slaves that copy the log, and never tell their room */
  function needsOf(rooms: object, pollingIds: number[] = []) {
    const tableReplicas = new Map(
      Object.entries(rooms).map(([id, room]) => [
        Number(id),
        { decision: 0, connection: {}, room },
      ]),
    )
    const feeds = new Set(pollingIds.map((slaveId) => ({ slaveId, epoch: 7, hasReported: true })))
    const served: SlaveNeeds[] = []
    const retention = { serveSlaves: (needs: SlaveNeeds) => served.push(needs) }
    serveSlaves({ retention } as never, rule, { feeds, tableReplicas } as never)
    return served[0]!
  }

  test('waits until a slave has reported, or copies without reporting', () => {
    expect(needsOf({}).isUnknown).toBe(true)
    expect(needsOf({ 2: undefined })).toMatchObject({ isUnknown: false, endOffset: Infinity })
    expect(needsOf({}, [2])).toMatchObject({ isUnknown: false, endOffset: Infinity })
  })

  test('goes by the larger slave', () => {
    const rooms = { 2: { endOffset: 5_000, shortage: 'no room' }, 3: { endOffset: 9_000 } }
    expect(needsOf(rooms)).toMatchObject({ endOffset: 9_000, shortage: undefined })
  })

  test('counts on no room of a slave that is away', () => {
    const needs = needsOf({ 2: { endOffset: 5_000, shortage: 'no room' } })
    expect(needs).toMatchObject({ endOffset: 5_000, isUnknown: false })
    expect(needs.shortage).toContain('slave 2, which has no room')
  })
})
