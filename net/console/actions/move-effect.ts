/** Counts the messages that a group would get again, or miss, if its offsets moved. */
import { MIB } from '../../../engine/base/units.ts'
import { type AdminClient, ClientError } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import type { MoveEffect, QueueMove } from '../action-answers.ts'
import { type GroupFilter, knowledgeOf } from '../messages/group-filter.ts'
import type { Workspace } from '../workspace.ts'

/** Only reading the messages shows which of them pass a filter, and a preview is repeated. */
const READ_COUNT_MAX = 2_000
const READ_BYTES_MAX = 8 * MIB
const PAGE_COUNT = 32

export async function effectOf(
  workspace: Workspace,
  group: string,
  moves: readonly QueueMove[],
): Promise<MoveEffect> {
  await workspace.watch.start()
  const moved = moves.filter(({ from, to }) => from !== to)
  const byBroker = [...Map.groupBy(moved, ({ brokerName }) => brokerName).values()]
  const filters = await inParallel(byBroker, async ([first]) => {
    return (await knowledgeOf(workspace, group, first!)).filter
  })
  const isFew = moved.reduce((sum, move) => sum + lengthOf(move), 0) <= READ_COUNT_MAX
  const budget = { bytes: isFew ? READ_BYTES_MAX : 0 }
  const effect = { moves, againCount: 0, skippedCount: 0, isExact: true }
  for (const [at, own] of byBroker.entries()) {
    const filter = filters[at]
    for (const move of own) {
      const count = filter && (await wantedCount(workspace.admin, move, filter, budget))
      effect[move.to < move.from ? 'againCount' : 'skippedCount'] += count ?? lengthOf(move)
      effect.isExact &&= count !== undefined
    }
  }
  return { ...effect, filter: filters.find((one) => one?.takesAll === false)?.expression ?? null }
}

function lengthOf({ from, to }: QueueMove): number {
  return Math.abs(to - from)
}

/** Undefined when the messages cannot be read, or not within the budget. */
async function wantedCount(
  admin: AdminClient,
  move: QueueMove,
  { takesAll, wants }: GroupFilter,
  budget: { bytes: number },
): Promise<number | undefined> {
  if (takesAll) return lengthOf(move)
  const { brokerName, from, queueId, to, topic } = move
  const end = Math.max(from, to)
  let count = 0
  try {
    for (let offset = Math.min(from, to); offset < end;) {
      if (budget.bytes <= 0) return undefined
      const countMax = Math.min(PAGE_COUNT, end - offset)
      const page = await admin.messages.read({ topic, brokerName, queueId }, offset, countMax)
      if (page.nextOffset <= offset) return undefined
      count += page.messages.filter((one) => one.queueOffset < end && wants(one)).length
      budget.bytes -= page.messages.reduce((sum, { body }) => sum + body.length, 0)
      offset = page.nextOffset
    }
    return count
  } catch (error) {
    if (error instanceof ClientError) return undefined
    throw error
  }
}
