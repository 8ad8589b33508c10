/** Moves a group's position in a topic: first a preview, then the move, and the way back. */

import { systemClock } from '../../../engine/base/real-timers.ts'
import { committedOffsetOf } from '../../client/admin/groups.ts'
import type { QueueProgress } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import type { MoveOutcome, MovePreview, PositionHistory, QueueMove } from '../action-answers.ts'
import type { Actions, Questions } from '../api.ts'
import type { Input } from '../input.ts'
import { failureText, invalid } from '../refusals.ts'
import { shellWord } from '../text/shell-word.ts'
import { t } from '../text/translate.ts'
import type { Workspace } from '../workspace.ts'

/** Where to move: the first message, the end, or the first message of a time. */
type Target = 'first' | 'end' | number

export const positionQuestions: Questions = {
  '/api/positions': ({ admin, positions, watch }, { query }) =>
    history({ admin, positions, watch }, query.get('group') ?? '', query.get('topic') ?? ''),
}

export const positionActions: Actions = {
  'preview-move': (workspace, input) => preview(workspace, input),
  move: (workspace, input) => move(workspace, input),
}

async function history(
  { admin, positions }: Pick<Workspace, 'admin' | 'positions' | 'watch'>,
  group: string,
  topic: string,
): Promise<PositionHistory> {
  const { queues } = await admin.topics.status(topic)
  const full = queues.filter(({ maxOffset, minOffset }) => maxOffset > minOffset)
  const times = await inParallel(full, async (queue) => {
    const { messages } = await admin.messages.read(queue, queue.minOffset)
    return messages[0]?.storeTimestampMs ?? systemClock()
  })
  const oldestMs = times.length === 0 ? 0 : Math.min(...times)
  const changes = positions.of(group).filter(({ moves }) => moves[0]?.topic === topic)
  return { oldestMs, changes }
}

async function preview({ admin }: Workspace, input: Input): Promise<MovePreview> {
  const group = input.text('group')
  const topic = input.text('topic')
  const target = targetIn(input)
  const { queues } = await admin.groups.progress(group, topic)
  if (queues.length === 0) throw invalid('{group} has no offsets in {topic}.', { group, topic })
  const status = await admin.topics.status(topic)
  const moves = await inParallel(queues, async (queue): Promise<QueueMove> => {
    const { brokerName, brokerOffset, queueId } = queue
    const first = status.queues.find((own) => isSamePlace(own, queue))?.minOffset ?? 0
    const place = { topic, brokerName, queueId, from: Math.max(committedOffsetOf(queue), first) }
    if (target === 'first') return { ...place, to: first }
    if (target === 'end') return { ...place, to: brokerOffset }
    return { ...place, to: await admin.offsets.atTime({ topic, brokerName, queueId }, target) }
  })
  const names = `-n ${shellWord(admin.nameServers.addresses.join(';'))}`
  const words = `-g ${shellWord(group)} -t ${shellWord(topic)}`
  return {
    moves,
    againCount: moves.reduce((sum, { from, to }) => sum + Math.max(0, from - to), 0),
    skippedCount: moves.reduce((sum, { from, to }) => sum + Math.max(0, to - from), 0),
    command:
      target === 'end'
        ? `agena admin skipAccumulatedMessage ${names} ${words}`
        : `agena admin resetOffsetByTime ${names} ${words} -s ${target === 'first' ? 0 : target}`,
  }
}

function targetIn(input: Input): Target {
  const word = input.optionalText('place')
  if (word === 'first' || word === 'end') return word
  return input.integer('timeMs')
}

function isSamePlace(
  left: Pick<QueueProgress, 'brokerName' | 'queueId'>,
  right: Pick<QueueProgress, 'brokerName' | 'queueId'>,
): boolean {
  return left.brokerName === right.brokerName && left.queueId === right.queueId
}

/** Does exactly what the preview said, queue by queue. */
async function move(
  { admin, positions, watch }: Workspace,
  input: Input,
): Promise<readonly MoveOutcome[]> {
  const group = input.text('group')
  const moves = input.list('moves').map(
    (item): QueueMove => ({
      topic: item.text('topic'),
      brokerName: item.text('brokerName'),
      queueId: item.integer('queueId'),
      from: item.integer('from'),
      to: item.integer('to'),
    }),
  )
  await watch.start()
  const outcomes = await inParallel(moves, async (wanted): Promise<MoveOutcome> => {
    const { brokerName, queueId, to, topic } = wanted
    const broker = watch.brokerOf(brokerName)
    if (broker === undefined)
      return { ...wanted, error: t('{brokerName} has no master', { brokerName }) }
    try {
      const moved = await admin.offsets.set(broker, group, { topic, queueId }, to)
      if (moved === to) return { ...wanted, error: null }
      const error = t('{brokerName} set the offset to {moved} instead', { brokerName, moved })
      return { ...wanted, error }
    } catch (error) {
      return { ...wanted, error: failureText(error) }
    }
  })
  const done = outcomes.filter(({ error }) => error === null)
  if (done.length > 0) positions.add(group, done.map(withoutError))
  return outcomes
}

function withoutError({ brokerName, from, queueId, to, topic }: MoveOutcome): QueueMove {
  return { topic, brokerName, queueId, from, to }
}
