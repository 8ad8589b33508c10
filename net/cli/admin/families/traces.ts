import type { MessageTrace } from '../../../client/admin/index.ts'
import { format, localTime } from '../java-format.ts'
import { NotFoundError } from '../not-found-error.ts'
import { optional, required, subcommand } from '../subcommand.ts'
import { integer, TEXT, TIME, TOPIC } from '../value-kinds.ts'

const ROW = '%-10s %-20s %-20s %-20s %-10s %-10s'

export const traceCommands = [
  subcommand({
    name: 'queryMsgTraceById',
    about: 'Shows who sent and consumed a message, as clients with traces recorded it.',
    options: {
      id: required('i', 'msgId', 'id that the producer gave the message', TEXT),
      traceTopic: optional('t', 'traceTopic', 'topic of the traces', TOPIC),
      from: optional('b', 'beginTimestamp', 'only traces stored from this time on', TIME),
      to: optional('e', 'endTimestamp', 'only traces stored until this time', TIME),
      countMax: optional('c', 'maxNum', 'only so many of each broker, the newest', integer(1)),
    },
    ask: async (admin, { countMax, from, id, to, traceTopic }, context) => {
      const range = { fromMs: from?.timestampMs, toMs: to?.timestampMs, countMax }
      const traces = await admin.messages.trace(id, {
        traceTopic,
        ...range,
        onIncomplete: context.warn,
      })
      if (traces.length > 0) return traces
      const message = `there is no trace of the message ${id}: clients send one with enableTrace`
      throw new NotFoundError(message)
    },
    text: (traces) => {
      const sent = traces.filter(({ type }) => type === 'Pub')
      const consumed = traces.filter(({ type }) => type === 'SubAfter')
      const groups = [...new Set(consumed.map(({ group }) => group))]
      return [
        ...sent.flatMap((trace) => table('Producer', 'SendTime', [trace])),
        ...groups.flatMap((group) => {
          const own = consumed.filter((trace) => trace.group === group)
          return table('Consumer', 'ConsumerTime', own)
        }),
      ]
    },
  }),
]

function table(
  client: 'Producer' | 'Consumer',
  time: string,
  traces: readonly MessageTrace[],
): readonly string[] {
  const head = format(
    ROW,
    '#Type',
    `#${client}Group`,
    '#ClientHost',
    `#${time}`,
    '#CostTimes',
    '#Status',
  )
  const rows = traces.map(({ clientHost, costMs, group, isSuccess, timestampMs }) => {
    const host = clientHost.slice(0, clientHost.lastIndexOf(':'))
    const result = [`${costMs}ms`, isSuccess ? 'success' : 'failed']
    const type = client === 'Producer' ? 'Pub' : 'Sub'
    return format(ROW, type, group, host, localTime(timestampMs), ...result)
  })
  return [head, ...rows, '']
}
