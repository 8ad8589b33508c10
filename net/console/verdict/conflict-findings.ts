/** Reports groups whose members miss or repeat messages. Such a group may have no lag. */
import { ConflictKind, type GroupConflict } from '../../protocol/group-conflicts.ts'
import type { Finding } from '../answers.ts'
import { sentence, sentences, t } from '../text/translate.ts'
import { groupPage } from './connection-causes.ts'

/** @param conflicts those of all brokers, which mostly see the same members */
export function conflictFindings(conflicts: readonly GroupConflict[]): Finding[] {
  const findings = conflicts.flatMap((conflict) => findingOf(conflict) ?? [])
  return [...new Map(findings.map((finding) => [finding.key, finding])).values()]
}

/** Undefined for a kind of a newer release. */
function findingOf({ description, group, kind }: GroupConflict): Finding | undefined {
  const link = { text: group, to: groupPage(group) }
  const common = { key: `${kind} ${group}`, isUrgent: true }
  const steps = [{ text: t('Consumers'), to: link.to }]
  const report = t('The broker reports: {description}.', { description })
  if (kind === ConflictKind.SUBSCRIPTIONS) {
    const says = sentence('The consumers of {group} have <different subscriptions>.', {
      group: link,
    })
    const effect = t('Each gets only a share of the queues, so the group can miss messages.')
    const remedy = t('Use a separate group for each kind of consumer.')
    return { ...common, says, detail: [sentences(report, effect, remedy)], steps }
  }
  if (kind !== ConflictKind.CLIENT_ID) return undefined
  const says = sentence('Two consumers of {group} have <the same client id>.', { group: link })
  const effect = t('Both get the same messages, and the queue locks do not separate them.')
  const remedy = t('Give each process a unique instance name.')
  return { ...common, says, detail: [sentences(report, effect, remedy)], steps }
}
