import { formatJavaProperties } from '../../protocol/java-properties.ts'
import { shownValue } from '../../protocol/secrets.ts'
import type { Conversion } from './convert-store.ts'

/** The findings about the source. */
export function formatConversion(conversion: Conversion): string {
  const { recordCount, lastEntry, expiredQueueCount, deletedTopics, ignoredTail } = conversion
  const lines = [
    `messages: ${recordCount}`,
    `last entry: ${lastEntry ? `term ${lastEntry.term}, index ${lastEntry.index}` : 'none'}`,
    `queues with only expired messages: ${expiredQueueCount}`,
  ]
  if (deletedTopics.length > 0) {
    lines.push(`topics whose deleted messages stay deleted: ${deletedTopics.join(', ')}`)
  }
  if (ignoredTail !== undefined) lines.push(`ignored after the last entry: ${ignoredTail}`)
  if (conversion.lacksOlderLog) {
    lines.push(
      'WARNING: the commit log from before DLedger was not found, and counts as expired.',
      '  If storePathCommitLog names its folder, convert again with -c.',
    )
  }
  return `${lines.join('\n')}\n`
}

/**
 * The next steps after a conversion.
 * @param path of the file with these settings; undefined if the old ones were not given
 */
export function formatNextSteps(
  settings: ReadonlyMap<string, string>,
  path: string | undefined,
): string {
  const shown = [...settings].map(([key, value]) => [key, shownValue(key, value)] as const)
  const heading =
    path === undefined
      ? 'In broker.conf, keep brokerName, remove enableDLegerCommitLog, dLeger* and\n' +
        'storePathCommitLog, and set (with the addresses of your name servers):'
      : `New settings, in ${path}:`
  return `
${heading}
${formatJavaProperties(shown).replace(/^(?=.)/gm, '  ')}
Next steps ("From one node to three" in docs/replication.md):
  1. Start etcd, and the name servers with --controller.
  2. agena broker --host 0.0.0.0 -c ${path ?? 'broker.conf'}
     Its first start builds the consume queues and the index.
  3. Start the other members with the same brokerName and empty folders.
`
}
