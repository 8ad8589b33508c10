/** Moves a group's position in a topic: first a preview, then the move, and the way back. */

import { systemClock } from '../../../engine/base/real-timers.ts'
import { committedOffsetOf } from '../../client/admin/groups.ts'
import type { QueueProgress } from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import type {
  MoveOutcome,
  MovePreview,
  MoveResult,
  PositionHistory,
  QueueMove,
  UndoResult,
} from '../action-answers.ts'
import type { Actions, Questions } from '../api.ts'
import type { Input } from '../input.ts'
import { failureText, invalid, notFound } from '../refusals.ts'
import { shellWord } from '../text/shell-word.ts'
import { t } from '../text/translate.ts'
import type { Workspace } from '../workspace.ts'
import { effectOf } from './move-effect.ts'

/** Where to move: the first message, the end, or the first message of a time. */
type Target = 'first' | 'end' | number
type Place = Pick<QueueProgress, 'brokerName' | 'queueId'>

export const positionQuestions: Questions = {
  '/api/positions': ({ admin, positions, watch }, { query }) =>
    history({ admin, positions, watch }, query.get('group') ?? '', query.get('topic') ?? ''),
}

export const positionActions: Actions = {
  'preview-move': (workspace, input) => preview(workspace, input),
  move: (workspace, input) => asMove(workspace, input, move(workspace, input)),
  'preview-undo': async (workspace, input) =>
    effectOf(workspace, input.text('group'), (await wayBack(workspace, input)).moves),
  'undo-move': (workspace, input) =>
    workspace.positions.undos.run(() => asMove(workspace, input, undo(workspace, input))),
}

/** Keeps a change of the offsets of the input's group out of its throughput. */
export function asMove<T>({ watch }: Workspace, input: Input, change: Promise<T>): Promise<T> {
  const group = input.optionalText('group')
  return change.finally(() => watch.groups.find(({ name }) => name === group)?.noteMove())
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
  const changes = positions.of(group).filter((change) => change.topic === topic)
  return { oldestMs, changes }
}

async function preview(workspace: Workspace, input: Input): Promise<MovePreview> {
  const { admin } = workspace
  const group = input.text('group')
  const topic = input.text('topic')
  const target = targetIn(input)
  const { queues } = await admin.groups.progress(group, topic)
  if (queues.length === 0) throw invalid('{group} has no offsets in {topic}.', { group, topic })
  const status = await admin.topics.status(topic)
  const moves = await inParallel(queues, async (queue): Promise<QueueMove> => {
    const { brokerName, brokerOffset, queueId } = queue
    const { first, from } = positionIn(queue, status.queues)
    const place = { topic, brokerName, queueId, from }
    if (target === 'first') return { ...place, to: first }
    if (target === 'end') return { ...place, to: brokerOffset }
    return { ...place, to: await admin.offsets.atTime({ topic, brokerName, queueId }, target) }
  })
  const names = `-n ${shellWord(admin.nameServers.addresses.join(';'))}`
  const words = `-g ${shellWord(group)} -t ${shellWord(topic)}`
  return {
    ...(await effectOf(workspace, group, moves)),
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

/** The offsets of a queue's oldest message, and of the group's next one. */
function positionIn(
  queue: QueueProgress,
  ranges: readonly (Place & { readonly minOffset: number })[],
): { readonly first: number; readonly from: number } {
  const first = ranges.find((own) => isSamePlace(own, queue))?.minOffset ?? 0
  return { first, from: Math.max(committedOffsetOf(queue), first) }
}

function isSamePlace(left: Place, right: Place): boolean {
  return left.brokerName === right.brokerName && left.queueId === right.queueId
}

/** Does exactly what the preview said, queue by queue. */
async function move(workspace: Workspace, input: Input): Promise<MoveResult> {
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
  const outcomes = await setOffsets(workspace, group, await fromNow(workspace, group, moves))
  const done = outcomes.filter(({ error }) => error === null)
  return { id: workspace.positions.add(group, done.map(withoutError)), outcomes }
}

/** Takes a move back, once. If the offsets have moved since, that needs `isConfirmed`. */
async function undo(workspace: Workspace, input: Input): Promise<UndoResult> {
  const group = input.text('group')
  const { change, moves } = await wayBack(workspace, input)
  const hasMoved = moves.some(({ from }, at) => from !== change.moves[at]!.to)
  if (hasMoved && !input.flag('isConfirmed')) {
    return { preview: await effectOf(workspace, group, moves) }
  }
  const outcomes = await setOffsets(workspace, group, moves)
  const left = change.moves.filter((_, at) => outcomes[at]!.error !== null)
  workspace.positions.noteUndo(group, change.id, left)
  return { outcomes }
}

/** The change that an input names, and the moves that take it back. */
async function wayBack(workspace: Workspace, input: Input) {
  const [group, id] = [input.text('group'), input.text('id')]
  const change = workspace.positions.of(group).find((one) => one.id === id)
  if (change === undefined) throw notFound('The console no longer knows this reset.')
  const reversed = change.moves.map((one) => ({ ...one, from: one.to, to: one.from }))
  return { change, moves: await fromNow(workspace, group, reversed) }
}

/** The same moves of one topic, from the group's present offsets. */
async function fromNow(
  { admin }: Workspace,
  group: string,
  moves: readonly QueueMove[],
): Promise<readonly QueueMove[]> {
  if (moves[0] === undefined) return moves
  const { queues } = await admin.groups.progress(group, moves[0].topic)
  const status = await admin.topics.status(moves[0].topic)
  return moves.map((one) => {
    const queue = queues.find((own) => isSamePlace(own, one))
    return queue === undefined ? one : { ...one, from: positionIn(queue, status.queues).from }
  })
}

async function setOffsets(
  { admin, watch }: Workspace,
  group: string,
  moves: readonly QueueMove[],
): Promise<readonly MoveOutcome[]> {
  await watch.start()
  return inParallel(moves, async (wanted): Promise<MoveOutcome> => {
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
}

function withoutError({ brokerName, from, queueId, to, topic }: MoveOutcome): QueueMove {
  return { topic, brokerName, queueId, from, to }
}
