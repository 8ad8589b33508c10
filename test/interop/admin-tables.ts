/**
 * Compares mqadmin's output between two brokers after the same scenario. This file lists each value
 * that is left out or replaced. All others must be equal.
 */
import type { AdminCommand, Replacement } from './admin-scenario.ts'

type Row = Readonly<Record<string, string>>

/** Patterns of times, client ports, rates and paths. */
const VOLATILE: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:,\d{3})?/g, 'TIME'],
  [/(?<=Born Host: +127\.0\.0\.1:)\d+/g, 'PORT'],
  [/(?<=Message Body Path: +)\S+/g, 'PATH'],
  [/(?<=TPS: )[\d.]+/g, 'RATE'],
  // Hour in which a message was stored.
  [/\b\d{13}(?=@)/g, 'HOUR'],
  // Folder of a report, version of a subscription, last heartbeat.
  [/\b\d{13}(?=\/)/g, 'TIME'],
  [/(?<="subVersion":)\d+/g, 'TIME'],
  [/(?<=lastUpdateTimestamp=)\d+/g, 'TIME'],
  [/(?<=CLIENT +127\.0\.0\.1:)\d+/g, 'PORT'],
  [/(?<=remoteIP=\/127\.0\.0\.1:)\d+/g, 'PORT'],
  [/(?<=spentTimeMills=)\d+/g, 'MS'],
]

/** Columns with rates, times, addresses or the version. */
const VOLATILE_COLUMNS = {
  clusterList: [
    'Addr',
    'Version',
    'InTPS(LOAD)',
    'OutTPS(LOAD)',
    'Timer(Progress)',
    'PCWait(ms)',
    'Hour',
    'SPACE',
  ],
  consumerProgress: ['Version', 'TPS'],
  statsAll: ['InTPS', 'OutTPS', 'InMsg24Hour', 'OutMsg24Hour'],
} as const

/** Keys of `brokerStatus` with times, rates, the version or the state of the disk. */
const VOLATILE_KEYS: readonly RegExp[] = [
  /^bootTimestamp$/,
  /^runtime$/,
  /^startAcceptSendRequestTimeStamp$/,
  /^earliestMessageTimeStamp$/,
  /HeadWaitTimeMills$/,
  /^pageCacheLockTimeMills$/,
  /^remainHowManyDataToFlush$/,
  /^(get|put)MessageEntireTimeMax$/,
  /^putMessageDistributeTime$/,
  /^putLatency/,
  /Tps$/,
  /^timer(Read|Offset)Behind$/,
  /^brokerVersionDesc$/,
  // Only Agena has this row. RocketMQ dropped it after 5.3.3, but its exporter needs it.
  /^brokerVersion$/,
  // Rows that Agena adds.
  /^(fast|slow)PathSends$/,
  /^commitLogFlush(Count|Seconds)$/,
  /^(networkThreads|busiestThread(Utilization)?)$/,
  /^replication/,
  /^(agenaVersion|healthProblems)$/,
  /^commitLogDir(Capacity|AvailableBytes)$/,
  /DiskRatio/,
]

/** Returns the part of a command's output that must be equal in two runs. */
export function comparable(
  command: AdminCommand,
  output: string,
  replacements: readonly Replacement[],
): unknown {
  switch (command) {
    case 'clusterList':
      return parseTable(output, cutAtGaps, VOLATILE_COLUMNS.clusterList)
    case 'consumerProgress':
      return parseTable(output, cutAtColumns, VOLATILE_COLUMNS.consumerProgress)
    case 'brokerStatus':
      return parseStatus(output, replacements)
    // Lines in the order of a hash table.
    case 'topicList':
    case 'topicListAfterDelete':
    case 'topicListByCluster':
    case 'queryMsgByKey':
    case 'getConsumerStatus':
    case 'consumerConnection':
    case 'brokerConsumeStats':
    case 'resetOffsetByTime':
    case 'skipAccumulatedMessage':
      return [...parseLines(output, replacements)].sort()
    // The retry topic is listed after its first long poll has ended, which takes 15 to 20 seconds.
    // That can be before or after this command.
    case 'consumerProgressOfOnline':
      return parseLines(output, replacements).filter((line) => !line.startsWith('%RETRY%'))
    case 'updateTopic':
    case 'resetMasterFlushOffset':
    case 'setCommitLogReadAheadMode':
    case 'rocksDBConfigToJson':
    case 'switchTimerEngine':
    case 'topicRoute':
    case 'topicStatus':
    case 'consumerProgressOfOffline':
    case 'queryMsgById':
    case 'queryMsgByUniqueKey':
    case 'deleteTopic':
    case 'consumerStatus':
    case 'producerConnection':
    case 'consumeDirectly':
    case 'queryCq':
    case 'queryCqOfOnline':
    case 'consumerProgressAfterReset':
    case 'resetOffsetOfQueue':
    case 'consumerProgressAfterQueueReset':
    case 'consumerProgressAfterSkip':
    case 'cloneGroupOffset':
    case 'consumerProgressAfterClone':
      return parseLines(output, replacements)
    case 'statsAll':
      return parseTable(output, cutAtGaps, VOLATILE_COLUMNS.statsAll)
    // The other lines are connections of mqadmin itself.
    case 'producer':
      return parseLines(output, replacements).filter((line) => line.includes('CLIENT,'))
  }
}

/** The lines without times, rates and the widths of columns. */
export function parseLines(
  output: string,
  replacements: readonly Replacement[],
): readonly string[] {
  // queryMsgByUniqueKey prints all groups in one line.
  let text = output.replaceAll(']MessageTrack', ']\nMessageTrack')
  for (const { from, to } of replacements) text = text.replaceAll(from, to)
  for (const [pattern, replacement] of VOLATILE) text = text.replace(pattern, replacement)
  // Some commands of mqadmin do not end their last line.
  return text
    .trimEnd()
    .split('\n')
    .map((line) => line.trimEnd().replace(/ {2,}/g, '  '))
}

/** Splits a row into cells. `header` is the first line of the table. */
type Cut = (line: string, header: string) => readonly string[]

/** Parses a table whose header marks column names with `#`. Returns the rows sorted. */
function parseTable(output: string, cut: Cut, leftOut: readonly string[]): readonly Row[] {
  const lines = output.split('\n').filter((line) => line.trim() !== '')
  const header = lines.find((line) => line.startsWith('#')) ?? ''
  const names = header.split('#').map((name) => name.trim())
  return lines
    .filter((line) => line !== header)
    .map((line) => cut(line, header))
    .map((cells) => names.slice(1).map((name, at): [string, string] => [name, cells[at] ?? '']))
    .map((row) => Object.fromEntries(row.filter(([name]) => !leftOut.includes(name))))
    .sort((left, right) => JSON.stringify(left).localeCompare(JSON.stringify(right)))
}

/** For tables without empty cells. Cells may be shifted against the header. */
function cutAtGaps(line: string): readonly string[] {
  return line.trim().split(/ {2,}/)
}

/** For tables with empty cells. Cells begin below the names in the header. */
function cutAtColumns(line: string, header: string): readonly string[] {
  const starts = [...header.matchAll(/#/g)].map((mark) => mark.index)
  return starts.map((start, at) => line.slice(start, starts[at + 1]).trim())
}

/** Parses lines of the form `name : value`. */
function parseStatus(output: string, replacements: readonly Replacement[]): Row {
  const pairs = parseLines(output, replacements)
    .filter((line) => line.includes(': '))
    .map((line): [string, string] => {
      const at = line.indexOf(': ')
      return [line.slice(0, at).trim(), line.slice(at + 2).trim()]
    })
  return Object.fromEntries(
    pairs.filter(([key]) => !VOLATILE_KEYS.some((pattern) => pattern.test(key))),
  )
}
