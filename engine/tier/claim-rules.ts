/** Who may become the writer of a tier that has one. */
import { DecisionTable } from '../base/decision-table.ts'
import { endOf, type Manifest, sealedEndOf, type TierWriter } from './manifest.ts'

export type Claimant = Omit<TierWriter, 'term' | 'token'>

export type ClaimFacts = {
  /**
   * - `writer`: the same store in the same place, whose lock shows that its last run has ended.
   * - `elected`, `deposed`: of a later or earlier epoch.
   * - `copy`: the writer's store after a move, a restore or a repair.
   * - `original`: the store from which the writer was restored.
   * - `replica`: another store, promoted by hand.
   */
  readonly claimant: 'writer' | 'elected' | 'copy' | 'original' | 'replica' | 'deposed'
  /** How much of the tier the claimant's log has. */
  readonly shared: 'all' | 'sealed' | 'some' | 'none'
}

/** A claim removes from the tier what the log does not share. */
export type ClaimDecision = 'claim' | 'claim-after-lease' | 'fenced' | 'behind' | 'foreign'

export const CLAIMS = new DecisionTable<ClaimFacts, ClaimDecision>(
  {
    claimant: ['writer', 'elected', 'copy', 'original', 'replica', 'deposed'],
    shared: ['all', 'sealed', 'some', 'none'],
  },
  [
    { name: 'another log never mixes in', when: { shared: 'none' }, decision: 'foreign' },
    {
      name: 'a deposed writer stays out',
      when: { claimant: 'deposed', shared: ['all', 'sealed', 'some'] },
      decision: 'fenced',
    },
    {
      name: 'so does an original whose restored copy has added messages',
      when: { claimant: 'original', shared: ['sealed', 'some'] },
      decision: 'fenced',
    },
    {
      name: 'a restore that has added nothing was a trial, once it has stopped',
      when: { claimant: 'original', shared: 'all' },
      decision: 'claim-after-lease',
    },
    {
      name: 'sealed segments may be the only copy of their messages',
      when: { claimant: ['writer', 'elected', 'copy', 'replica'], shared: 'some' },
      decision: 'behind',
    },
    {
      name: 'an old backup must not replace newer messages',
      when: { claimant: ['writer', 'copy'], shared: 'sealed' },
      decision: 'behind',
    },
    { name: 'a restart', when: { claimant: 'writer', shared: 'all' }, decision: 'claim' },
    {
      name: 'an election decides where the log ends',
      when: { claimant: 'elected', shared: ['all', 'sealed'] },
      decision: 'claim',
    },
    {
      name: 'so does a promotion by hand, once the old master has stopped',
      when: { claimant: 'replica', shared: ['all', 'sealed'] },
      decision: 'claim-after-lease',
    },
    {
      name: 'a copy may be running beside its original',
      when: { claimant: 'copy', shared: 'all' },
      decision: 'claim-after-lease',
    },
  ],
)

/** @param commonEnd see `findCommonEnd` */
export function claimFacts(
  manifest: Manifest,
  claimant: Claimant,
  commonEnd: number | undefined,
): ClaimFacts {
  return { claimant: relationOf(claimant, manifest.writer), shared: shareOf(manifest, commonEnd) }
}

function relationOf(claimant: Claimant, writer: TierWriter): ClaimFacts['claimant'] {
  if (writer.epoch > 0 && claimant.epoch > writer.epoch) return 'elected'
  if (claimant.storeId !== writer.storeId)
    return claimant.epoch < writer.epoch ? 'deposed' : 'replica'
  if (claimant.generation < writer.generation) return 'original'
  const isSame = claimant.generation === writer.generation && claimant.place === writer.place
  return isSame ? 'writer' : 'copy'
}

function shareOf(manifest: Manifest, commonEnd: number | undefined): ClaimFacts['shared'] {
  if (commonEnd === undefined) return 'none'
  if (commonEnd === endOf(manifest)) return 'all'
  return commonEnd >= sealedEndOf(manifest.history) ? 'sealed' : 'some'
}
