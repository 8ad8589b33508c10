import { describe, expect, it } from 'vitest'
import { GroupTrack } from '../../../net/console/watch/group-track.ts'
import { waitingMs } from '../../../net/console/watch/message-ages.ts'

const START_MS = 1_800_000_000_000
const HOUR_MS = 3_600_000

function look(
  track: GroupTrack,
  consumerOffset: number,
  brokerOffset: number,
  atMs: number,
  lastTimestampMs = 0,
) {
  const queue = { topic: 'Orders', brokerName: 'a', queueId: 0, pullOffset: consumerOffset }
  const queues = [{ ...queue, consumerOffset, brokerOffset, lastTimestampMs }]
  track.look('a', { consumeTps: 0, queues }, atMs)
  track.sample(atMs)
}

describe('the time that a group is behind', () => {
  it('is that of the next message, not of the one before it', () => {
    const track = new GroupTrack('g')
    look(track, 5, 5, START_MS, START_MS - 2 * HOUR_MS)
    look(track, 5, 6, START_MS + 2000, START_MS - 2 * HOUR_MS)
    expect(track.behindMs(START_MS + 2000)).toBe(2000)
  })

  it('is that of the older messages after a reset', () => {
    const track = new GroupTrack('g')
    look(track, 5, 5, START_MS)
    look(track, 0, 5, START_MS + 2000)
    expect(track.behindMs(START_MS + 2000)).toBeNull()
  })

  it('is unknown until a broker has confirmed it', () => {
    const track = new GroupTrack('g')
    look(track, 5, 6, START_MS, START_MS - 2 * HOUR_MS)
    expect(track.behindMs(START_MS)).toBeNull()
    track.queues[0]?.confirm(3000, START_MS)
    expect(track.behindMs(START_MS + 1000)).toBe(4000)
  })

  it('is known for a while after the group has moved on', () => {
    const track = new GroupTrack('g')
    look(track, 5, 9, START_MS, START_MS - HOUR_MS)
    track.queues[0]?.confirm(HOUR_MS, START_MS)
    look(track, 6, 9, START_MS + 2000, START_MS - HOUR_MS / 2)
    expect(track.behindMs(START_MS + 2000)).toBe(HOUR_MS / 2 + 2000)
    expect(track.behindMs(START_MS + 60_000)).toBeNull()
  })
})

describe('the pace of a group', () => {
  it('needs some seconds, and starts again when the offsets are set back', () => {
    const track = new GroupTrack('g')
    look(track, 0, 100, START_MS)
    expect(track.pace).toBeUndefined()
    look(track, 50, 200, START_MS + 10_000)
    expect(track.pace).toEqual({ arrives: 10, consumes: 5 })
    look(track, 0, 200, START_MS + 12_000)
    expect(track.pace).toBeUndefined()
  })

  it("leaves out an operator's move", () => {
    const track = new GroupTrack('g')
    look(track, 0, 100, START_MS)
    track.noteMove()
    look(track, 0, 100, START_MS + 2000)
    for (const ms of [4000, 14_000]) look(track, 99, 100, START_MS + ms)
    expect(track.pace).toEqual({ arrives: 0, consumes: 0 })
  })

  it('starts again when the topic is created again between two polls', () => {
    const track = new GroupTrack('g')
    look(track, 0, 100, START_MS)
    look(track, 0, 4, START_MS + 10_000)
    expect(track.pace).toBeUndefined()
  })

  it('forgets the queues of a topic that is gone', () => {
    const track = new GroupTrack('g')
    look(track, 0, 100, START_MS)
    track.look('a', { consumeTps: 0, queues: [] }, START_MS + 2000)
    expect(track.queues).toEqual([])
  })
})

it('is never more than that of the first message, also without an offset', () => {
  const sinceTheEpoch = { delayTime: START_MS + 1, minTimeStamp: START_MS - HOUR_MS }
  expect(waitingMs(sinceTheEpoch, START_MS)).toBe(HOUR_MS)
  expect(waitingMs({ delayTime: 5, minTimeStamp: START_MS - HOUR_MS }, START_MS)).toBe(5)
  expect(waitingMs({ delayTime: 0, minTimeStamp: -1 }, START_MS)).toBe(0)
})

it('a group is overtaken until it has moved past its expired messages', () => {
  const track = new GroupTrack('g')
  const isOvertaken = (lostAgoMs: number, isBehind: boolean) => {
    const offsets = { consumerOffset: 5, pullOffset: 5, brokerOffset: 5, lastTimestampMs: 0 }
    const loss = { lostCount: 2, atRiskCount: 0, lostAgoMs, isOvertaken: isBehind }
    const queues = [{ topic: 'Orders', brokerName: 'a', queueId: 0, ...offsets, loss }]
    track.look('a', { consumeTps: 0, queues }, START_MS)
    return track.row(START_MS, { isFailing: false, isInTrouble: false }).isOvertaken
  }
  expect(isOvertaken(48 * HOUR_MS, true)).toBe(true)
  expect(isOvertaken(1000, false)).toBe(true)
  expect(isOvertaken(HOUR_MS, false)).toBe(false)
  // RocketMQ reports no losses.
  track.queues[0]!.firstOffset = 6
  expect(isOvertaken(HOUR_MS, false)).toBe(true)
})
