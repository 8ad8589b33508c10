import Table from 'cli-table3'
import { byteText } from '../../../engine/base/written-units.ts'
import { labelledLines } from '../output-width.ts'
import type { LockHolder } from './lock-holder.ts'
import type { StoreInspection } from './store-inspection.ts'

/** No colours: the output may go to a file or through grep. */
const PLAIN = { head: [], border: [], compact: true }
const NARROW = { ...PLAIN, 'padding-left': 0, 'padding-right': 0 }
/** Columns to leave out on a narrow terminal, in this order; `--json` has them too. */
const DETAILS = ['files', 'on disk', 'messages']
const NUMERIC = /^[\d.,]+( [KMG]i?B| B)?$/

/** The inspection as tables for a terminal with `width` columns. */
export function formatInspection(
  inspection: StoreInspection,
  width = Number.POSITIVE_INFINITY,
): string {
  const table = (title: string, head: string[], rows: string[][]): string =>
    rows.length === 0 ? `${title}: none\n` : `${title}\n${fittingTable(head, rows, width)}\n`
  const sections = [
    overview(inspection, width),
    table(
      'commit log',
      ['segment', 'size', 'on disk', 'first record', 'hashes'],
      segmentRows(inspection),
    ),
    table(
      'topics',
      ['topic', 'queues', 'messages', 'on disk', 'oldest', 'newest'],
      topicRows(inspection),
    ),
    table(
      'consume queues',
      ['topic', 'queue', 'min', 'max', 'messages', 'files', 'on disk', 'oldest', 'newest'],
      queueRows(inspection),
    ),
    table(
      'index',
      ['file', 'keys', 'on disk', 'from', 'until', 'end offset'],
      indexRows(inspection),
    ),
    ...inspection.problems.map((problem) => `PROBLEM: ${problem}\n`),
  ]
  return sections.join('\n')
}

function overview(inspection: StoreInspection, width: number): string {
  const { directory, state, log, hold, checkpoint } = inspection
  const { configFiles, isCleanlyStopped, lock } = state
  const rows: [string, string][] = [
    ['store', directory],
    ['in use', formatLock(lock)],
    ['last stop', isCleanlyStopped ? 'clean' : 'none yet, or not clean (the abort file is there)'],
    ['log', `${byteText(log.endOffset - log.startOffset)}, ${log.startOffset} to ${log.endOffset}`],
    ['config', configFiles.filter((name) => !name.endsWith('.bak')).join(', ') || 'none'],
  ]
  if (hold !== undefined) rows.push(['log held', hold.reason])
  if (checkpoint !== undefined) {
    rows.push(
      ['log flushed', formatTime(checkpoint.commitLogTimestampMs)],
      ['queues flushed', formatTime(checkpoint.consumeQueueTimestampMs)],
      ['index flushed', formatTime(checkpoint.indexTimestampMs)],
    )
  }
  return labelledLines(rows, width)
}

function segmentRows({ log }: StoreInspection): string[][] {
  return log.segments.map(({ name, sizeBytes, diskBytes, firstTimestampMs, hashes }) => [
    name,
    byteText(sizeBytes),
    byteText(diskBytes),
    formatTime(firstTimestampMs),
    hashes,
  ])
}

function topicRows({ topics }: StoreInspection): string[][] {
  return topics.map((topic) => [
    topic.topic,
    String(topic.queueCount),
    String(topic.messageCount),
    byteText(topic.diskBytes),
    formatTime(topic.firstTimestampMs),
    formatTime(topic.lastTimestampMs),
  ])
}

function queueRows({ queues }: StoreInspection): string[][] {
  return queues.map((queue) => [
    queue.topic,
    String(queue.queueId),
    String(queue.minOffset),
    String(queue.maxOffset),
    String(queue.maxOffset - queue.minOffset),
    String(queue.fileCount),
    byteText(queue.diskBytes),
    formatTime(queue.firstTimestampMs),
    formatTime(queue.lastTimestampMs),
  ])
}

function indexRows({ indexFiles }: StoreInspection): string[][] {
  return indexFiles.map((file) => [
    file.name,
    String(file.keyCount),
    byteText(file.diskBytes),
    formatTime(file.beginTimestampMs),
    formatTime(file.endTimestampMs),
    String(file.endPhysicalOffset),
  ])
}

export function fittingTable(head: string[], rows: string[][], width: number): string {
  const whole = draw(head, rows, PLAIN)
  if (isWithin(whole, width)) return whole
  const shortRows = rows.map((row) => row.map(toTheMinute))
  for (let omittedCount = 0; ; omittedCount++) {
    const omitted = new Set(DETAILS.slice(0, omittedCount))
    const isShown = (_: string, column: number): boolean => !omitted.has(head[column] ?? '')
    const shown = shortRows.map((row) => row.filter(isShown))
    const drawn = draw(head.filter(isShown), shown, NARROW)
    if (isWithin(drawn, width) || omittedCount === DETAILS.length) return drawn
  }
}

/** All lines of a table are as long as its first. */
function isWithin(drawn: string, width: number): boolean {
  return drawn.indexOf('\n') <= width
}

function draw(head: string[], rows: string[][], style: typeof PLAIN): string {
  const colAligns = head.map((_, column) =>
    NUMERIC.test(rows[0]?.[column] ?? '') ? 'right' : 'left',
  )
  const drawn = new Table({ head, colAligns, style })
  drawn.push(...rows)
  return drawn.toString()
}

/** Shortens a time to `2026-01-31T12:00Z`, which the options for times accept. */
function toTheMinute(cell: string): string {
  return cell.replace(/^(\S+T\d\d:\d\d):[\d.]+Z$/, '$1Z')
}

function formatLock(lock: LockHolder): string {
  if (lock.state !== 'held') return lock.state === 'free' ? 'no' : 'unknown'
  return lock.pid === undefined ? 'yes' : `yes, by process ${lock.pid}`
}

export function formatTime(timestampMs: number): string {
  return timestampMs === 0 ? '-' : new Date(timestampMs).toISOString()
}
