import { describe, expect, it } from 'vitest'
import { CLAIMS, type Claimant, claimFacts } from '../../../engine/tier/claim-rules.ts'
import { emptyHistory, MANIFEST_FORMAT, type Manifest } from '../../../engine/tier/manifest.ts'
import { expectRowsTested } from '../../helpers/decision-rows.ts'

const [SEALED_END, END] = [2_000, 2_500]
const WRITER = { storeId: 'a', generation: 5, epoch: 3, place: 'host:/a' }
const ELECTED = { storeId: 'b', epoch: 4 }
const PROMOTED = { storeId: 'b', epoch: 0 }
const RESTORED = { generation: 6 }

/** @param claimant how it differs from the writer */
function decide(claimant: Partial<Claimant>, commonEnd: number | undefined, epoch = WRITER.epoch) {
  const marks = { crc: 0, first: [SEALED_END, 0], last: [SEALED_END, 0] } as const
  const manifest: Manifest = {
    format: MANIFEST_FORMAT,
    number: 1,
    serial: 1,
    storeId: 'a',
    writer: { ...WRITER, epoch, term: 1, token: 't' },
    history: emptyHistory(SEALED_END, 1_000),
    tail: [{ id: '1-1', startOffset: SEALED_END, endOffset: END, ...marks }],
  }
  return CLAIMS.decide(claimFacts(manifest, { ...WRITER, ...claimant }, commonEnd)).decision
}

describe('claims', () => {
  expectRowsTested(CLAIMS)

  it('another log never mixes in', () => {
    for (const one of [{}, ELECTED, RESTORED]) expect(decide(one, undefined)).toBe('foreign')
  })

  it('a deposed writer stays out', () => {
    expect(decide({ storeId: 'b', epoch: 2 }, END)).toBe('fenced')
    expect(decide(PROMOTED, END)).toBe('fenced')
  })

  it('so does an original whose restored copy has added messages', () => {
    for (const end of [SEALED_END - 1, END - 1])
      expect(decide({ generation: 4 }, end)).toBe('fenced')
  })

  it('a restore that has added nothing was a trial, once it has stopped', () => {
    expect(decide({ generation: 4 }, END)).toBe('claim-after-lease')
  })

  it('sealed segments may be the only copy of their messages', () => {
    for (const one of [{}, ELECTED, RESTORED]) expect(decide(one, SEALED_END - 1)).toBe('behind')
    expect(decide(PROMOTED, SEALED_END - 1, 0)).toBe('behind')
  })

  it('an old backup must not replace newer messages', () => {
    for (const one of [{}, RESTORED]) expect(decide(one, END - 1)).toBe('behind')
  })

  it('a restart', () => {
    expect(decide({}, END)).toBe('claim')
  })

  it('an election decides where the log ends', () => {
    for (const end of [SEALED_END, END]) expect(decide(ELECTED, end)).toBe('claim')
  })

  it('so does a promotion by hand, once the old master has stopped', () => {
    for (const end of [SEALED_END, END]) expect(decide(PROMOTED, end, 0)).toBe('claim-after-lease')
    // No election has deposed a writer without a controller.
    expect(decide(ELECTED, END, 0)).toBe('claim-after-lease')
  })

  it('a copy may be running beside its original', () => {
    for (const one of [RESTORED, { ...RESTORED, epoch: 1 }, { place: 'host:/moved' }]) {
      expect(decide(one, END)).toBe('claim-after-lease')
    }
  })
})
