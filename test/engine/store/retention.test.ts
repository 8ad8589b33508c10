/**
 * Decisions to delete a segment or to refuse messages, for all states of the disk and the oldest
 * segment.
 */
import { describe, expect, it } from 'vitest'
import { GIB, MIB } from '../../../engine/base/units.ts'
import { diskUsedPercent } from '../../../engine/file/disk-space.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { newSegmentFolder } from '../../../engine/store/new-segment-folder.ts'
import {
  decideRetention,
  folderState,
  lackOfRoom,
  type RetentionFacts,
  type RetentionRules,
} from '../../../engine/store/retention.ts'
import { parseStoreOptions } from '../../../engine/store/store-options.ts'

const HOUR_MS = 3_600_000
/** Noon in local time, which is not an hour of `deleteWhen`. */
const NOON_MS = new Date(2026, 0, 2, 12).getTime()
const EXPIRING: RetentionRules = parseStoreOptions({ expire: true })

function disk(usedPercent: number, totalBytes = 100 * GIB) {
  const freeBytes = totalBytes * (1 - usedPercent / 100)
  return { totalBytes, freeBytes, availableBytes: freeBytes }
}

function facts(more: Partial<RetentionFacts> = {}): RetentionFacts {
  return {
    nowMs: NOON_MS,
    space: disk(50),
    reservedBytes: 0,
    oldestModifiedMs: NOON_MS - 100 * HOUR_MS,
    isOldestFree: true,
    wantedBytes: 0,
    isAskedFor: false,
    ...more,
  }
}

const young = { oldestModifiedMs: NOON_MS - HOUR_MS }
const atFour = new Date(2026, 0, 2, 4, 59).getTime()

describe('the oldest segment', () => {
  const deletion = (more: Partial<RetentionFacts>, rules: Partial<RetentionRules> = {}) =>
    decideRetention({ ...EXPIRING, ...rules }, facts(more)).deletion

  it.each<[string, Partial<RetentionFacts>, Partial<RetentionRules>, 'age' | 'space' | undefined]>([
    ['stays when its time has come but not the hour', {}, {}, undefined],
    ['goes for its age in the hour', { nowMs: atFour, oldestModifiedMs: 0 }, {}, 'age'],
    ['goes in any of several hours', {}, { deleteWhen: '04;12' }, 'age'],
    ['stays in the hour when it is younger', young, { deleteWhen: '12' }, undefined],
    [
      'stays a millisecond before its time',
      { oldestModifiedMs: NOON_MS - 72 * HOUR_MS + 1 },
      { deleteWhen: '12' },
      undefined,
    ],
    [
      'goes when its time is up',
      { oldestModifiedMs: NOON_MS - 72 * HOUR_MS },
      { deleteWhen: '12' },
      'age',
    ],
    ['goes for its age when asked', { isAskedFor: true }, {}, 'age'],
    ['stays when asked and young', { isAskedFor: true, ...young }, {}, undefined],
    ['stays at 75 % in use', { space: disk(75) }, {}, undefined],
    ['goes for its age above', { space: disk(76) }, {}, 'age'],
    ['stays at 85 % when young', { space: disk(85), ...young }, {}, undefined],
    ['goes above whatever its age', { space: disk(86), ...young }, {}, 'space'],
    [
      'stays above when none is forced',
      { space: disk(86), ...young },
      { cleanFileForcibly: false },
      undefined,
    ],
    [
      'goes above for its age all the same',
      { space: disk(86) },
      { cleanFileForcibly: false },
      'age',
    ],
    [
      'stays at any cost when it is not free',
      { space: disk(99), isOldestFree: false },
      {},
      undefined,
    ],
    [
      'stays where nothing expires',
      { space: disk(99), isAskedFor: true },
      { expire: false },
      undefined,
    ],
    ['goes for the floor', { space: disk(50, 50 * MIB), ...young }, {}, 'space'],
    ['goes for the next segment', { wantedBytes: 50 * GIB, ...young }, {}, 'space'],
    ['stays when that fits', { wantedBytes: 49 * GIB, ...young }, {}, undefined],
    [
      'stays for what is reserved',
      { space: disk(90), reservedBytes: 5 * GIB, ...young },
      {},
      undefined,
    ],
    [
      'goes above 30 % at the earliest',
      { space: disk(31), ...young },
      { diskCleanForciblyPercent: 0 },
      'space',
    ],
    [
      'goes above 85 % at the latest',
      { space: disk(86), ...young },
      { diskCleanForciblyPercent: 100 },
      'space',
    ],
  ])('%s', (_name, more, rules, expected) => {
    expect(deletion(more, rules)).toBe(expected)
  })
})

describe('writing', () => {
  const shortage = (more: Partial<RetentionFacts>, rules: Partial<RetentionRules> = {}) =>
    decideRetention({ ...EXPIRING, ...rules }, facts(more)).shortage

  it('continues up to 90 % in use, and fails above with the numbers', () => {
    expect(shortage({ space: disk(90) })).toBeUndefined()
    const error = shortage({ space: disk(91), ...young })
    expect(error?.code).toBe('STORE_SPACE_SHORT')
    expect(error?.message).toBe(
      'not enough free disk space: 91.0 GiB of 100.0 GiB in use (91%), 9.0 GiB free, ' +
        'writes stop above 90% in use (diskSpaceWarningLevelRatio); ' +
        'the oldest segment is 1.0 hours old',
    )
  })

  it('stops below the minimum of free bytes, even if nothing expires', () => {
    const space = disk(0, 33 * MIB)
    expect(shortage({ space })).toBeUndefined()
    const low = disk(50, 40 * MIB)
    for (const expire of [true, false]) {
      const message = shortage({ space: low }, { expire })?.message
      expect(message).toContain('20.0 MiB of 40.0 MiB in use (50%), 20.0 MiB free')
      expect(message).toContain('writes stop below 32.0 MiB free (diskFreeBytesMin)')
    }
    expect(shortage({ space: low }, { diskFreeBytesMin: 20 * MIB })).toBeUndefined()
  })

  it('hurries a forced deletion also below a higher diskMaxUsedPercent', () => {
    const rules = { ...EXPIRING, diskMaxUsedPercent: 88 }
    const isTightAt = (percent: number) =>
      decideRetention(rules, facts({ space: disk(percent), isOldestFree: false })).isTight
    expect([84, 86].map(isTightAt)).toEqual([false, true])
  })

  it('ignores the percentages while enough bytes are free', () => {
    const rules = { ...EXPIRING, diskFreeBytesEnough: GIB }
    const decide = (percent: number) =>
      decideRetention(rules, facts({ space: disk(percent), ...young }))
    expect(decide(91)).toMatchObject({ deletion: undefined, isTight: false, shortage: undefined })
    expect(decide(99.5)).toMatchObject({
      deletion: 'space',
      shortage: { code: 'STORE_SPACE_SHORT' },
    })
  })

  it('reports the preallocated space, which is neither in use nor free', () => {
    expect(shortage({ space: disk(95, 40 * MIB), reservedBytes: 8 * MIB })?.message).toContain(
      '30.0 MiB of 40.0 MiB in use (75%), 8.0 MiB preallocated for the log, 2.0 MiB free',
    )
  })

  it('ignores the percentages if nothing expires', () => {
    expect(shortage({ space: disk(99) }, { expire: false })).toBeUndefined()
  })

  it('creates no segment that would leave less than the minimum of free bytes', () => {
    const space = disk(0, 100 * MIB)
    expect(lackOfRoom(EXPIRING, space, 68 * MIB)).toBeUndefined()
    const lack = lackOfRoom(EXPIRING, space, 69 * MIB)
    expect(lack?.code).toBe('STORE_SPACE_SHORT')
    expect(lack?.message).toContain(
      'its 69.0 MiB would leave less than 32.0 MiB (diskFreeBytesMin)',
    )
  })
})

describe('a store with its log on another disk', () => {
  const small = (usedPercent: number) => disk(usedPercent, 10 * GIB)

  it('uses the fuller of both', () => {
    const full = decideRetention(EXPIRING, facts({ queueSpace: small(91), ...young }))
    expect(full).toMatchObject({ deletion: 'space', isTight: true })
    expect(full.shortage?.message).toContain('of 10.0 GiB in use (91%)')
    expect(decideRetention(EXPIRING, facts({ queueSpace: small(40), ...young }))).toMatchObject({
      deletion: undefined,
      isTight: false,
      shortage: undefined,
    })
  })

  it("counts reserved space of the log as free only on the log's disk", () => {
    const reserved = { reservedBytes: 8 * GIB, space: disk(86), ...young }
    expect(decideRetention(EXPIRING, facts(reserved)).deletion).toBeUndefined()
    const both = { ...reserved, queueSpace: small(86) }
    expect(decideRetention(EXPIRING, facts(both)).deletion).toBe('space')
  })

  it('creates segments in turn on the disks with enough space, like RocketMQ', () => {
    const layout = storeLayout('/s', { logDirectories: ['/c', '/a', '/b', '/old'] })
    const folderOf = (segment: number, spaces: Readonly<Record<string, number>> = {}) =>
      newSegmentFolder(layout, segment, (folder) =>
        folderState(EXPIRING, disk(spaces[folder] ?? 50), GIB),
      )
    expect([0, 1, 2, 3, 4].map((segment) => folderOf(segment))).toEqual([
      '/a',
      '/b',
      '/c',
      '/old',
      '/a',
    ])
    expect([0, 1, 2, 3].map((segment) => folderOf(segment, { '/a': 86 }))).toEqual([
      '/b',
      '/c',
      '/old',
      '/b',
    ])
    const all = { '/a': 86, '/b': 99.9, '/c': 87, '/old': 99.9 }
    expect([0, 1, 2].map((segment) => folderOf(segment, all))).toEqual(['/a', '/c', '/a'])
  })
})

describe('a disk', () => {
  it("has the same percentage as in Java: rounded up, without the superuser's reserve", () => {
    const space = { totalBytes: 1000, freeBytes: 500, availableBytes: 400 }
    expect(diskUsedPercent(space)).toBe(56)
    expect(diskUsedPercent(space, 100)).toBe(45)
    expect(diskUsedPercent({ totalBytes: 0, freeBytes: 0, availableBytes: 0 })).toBe(0)
  })
})

it('a young copy of old messages counts as expired only for its holders', () => {
  const copied = facts({ ...young, oldestEndedMs: NOON_MS - 100 * HOUR_MS, space: disk(80) })
  expect(decideRetention(EXPIRING, copied)).toMatchObject({ deletion: undefined, isExpired: true })
})
