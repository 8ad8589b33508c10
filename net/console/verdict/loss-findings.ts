/** Reports unconsumed messages that retention has taken from a group, soon will, or keeps. */
import type { QueueLoss, QueueProgress } from '../../client/admin/index.ts'
import type { Finding } from '../answers.ts'
import { counted, longDuration } from '../text/duration.ts'
import { listed, sentence, sentences, t } from '../text/translate.ts'
import { groupPage } from './connection-causes.ts'

/** A loss is urgent for as long as its alert fires, and reported for a day. */
const URGENT_MS = 3_600_000
const REPORTED_MS = 24 * URGENT_MS
const NAMED_TOPICS_MAX = 3

export function lossFindings(group: string, queues: readonly QueueProgress[]): Finding[] {
  const losses = queues.flatMap(({ loss, topic }) => (loss ? { ...loss, topic } : []))
  if (losses.length === 0) return []
  const link = { text: group, to: groupPage(group) }
  const steps = [{ text: t('Queues and consumers'), to: link.to }]
  const findings: Finding[] = []
  const valuesOf = (countOf: (loss: QueueLoss) => number) => {
    const some = losses.filter((loss) => countOf(loss) > 0)
    const count = some.reduce((sum, loss) => sum + countOf(loss), 0)
    if (count === 0) return undefined
    return { group: link, messages: counted(count, 'message'), topics: topicsOf(some) }
  }
  const atRisk = valuesOf(({ atRiskCount, keptCount = 0 }) => atRiskCount - keptCount)
  if (atRisk !== undefined) {
    findings.push({
      key: `risk ${group}`,
      isUrgent: true,
      says: sentence('{group} has not consumed <{messages} near deletion> in {topics}.', atRisk),
      detail: [t('Let the group catch up, extend the retention, or delete the group if unused.')],
      steps,
    })
  }
  const kept = valuesOf(({ keptCount = 0 }) => keptCount)
  if (kept !== undefined) {
    findings.push({
      key: `kept ${group}`,
      isUrgent: false,
      says: sentence('{group} has <{messages} kept until consumed> in {topics}.', kept),
      detail: [
        sentences(
          t('They are safe, but retention cannot free their disk space.'),
          t('Let the group catch up, reset its offsets, or delete its subscription if unused.'),
        ),
      ],
      steps,
    })
  }
  const lost = valuesOf(({ lostCount }) => lostCount)
  const agoMs = losses.reduce((ms, { lostAgoMs = ms }) => Math.min(ms, lostAgoMs), REPORTED_MS)
  if (lost !== undefined && agoMs < REPORTED_MS) {
    const time = longDuration(agoMs)
    findings.push({
      key: `loss ${group}`,
      isUrgent: agoMs < URGENT_MS,
      says: sentence('{group} has <lost {messages}> in {topics}.', lost),
      detail: [
        t('Retention took them before they were consumed, most recently {time} ago.', { time }),
      ],
      steps,
    })
  }
  return findings
}

function topicsOf(losses: readonly { readonly topic: string }[]): string {
  const topics = [...new Set(losses.map(({ topic }) => topic))]
  return listed(
    topics.length > NAMED_TOPICS_MAX ? [...topics.slice(0, NAMED_TOPICS_MAX), '…'] : topics,
  )
}
