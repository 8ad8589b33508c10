/** Makes a dead letter of the message that blocks a queue: first a preview, then the skip. */
import { isRefusal } from '../../client/admin/admin-calls.ts'
import { committedOffsetOf } from '../../client/admin/groups.ts'
import { skipMessage } from '../../client/admin/skip-message.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { SkipOutcome } from '../action-answers.ts'
import type { Actions } from '../api.ts'
import type { Input } from '../input.ts'
import { invalid } from '../refusals.ts'
import { shellWord } from '../text/shell-word.ts'
import type { Workspace } from '../workspace.ts'
import { brokerIn } from './pending.ts'
import { asMove } from './positions.ts'

export const skipActions: Actions = {
  'preview-skip': (workspace, input) => preview(workspace, input),
  // With the offset of the preview, a second click skips no second message.
  skip: (workspace, input) =>
    asMove(workspace, input, skip(workspace, input, { offset: input.integer('offset') })),
}

/** @returns null if the group is past the offset of the input */
async function preview(workspace: Workspace, input: Input): Promise<SkipOutcome | null> {
  const offset = input.optionalInteger('offset')
  const isPast = async () => offset !== undefined && (await committedOf(workspace, input)) > offset
  const next = await skip(workspace, input, { isDryRun: true }).catch(async (error: unknown) => {
    if (isRefusal(error, ResponseCode.NO_MESSAGE) && (await isPast())) return null
    throw error
  })
  if (next === null || offset === undefined || next.offset === offset) return next
  if (next.offset < offset) throw invalid('The group has not reached offset {offset}.', { offset })
  // A stuck consumer commits no offset past the messages that its filter excludes.
  return (await isPast()) ? null : next
}

async function committedOf({ admin }: Workspace, input: Input): Promise<number> {
  const { queues } = await admin.groups.progress(input.text('group'), input.text('topic'))
  const [brokerName, queueId] = [input.text('brokerName'), input.integer('queueId')]
  const queue = queues.find((one) => one.brokerName === brokerName && one.queueId === queueId)
  return queue === undefined ? 0 : committedOffsetOf(queue)
}

async function skip(
  { admin, watch }: Workspace,
  input: Input,
  how: { readonly isDryRun: true } | { readonly offset: number },
): Promise<SkipOutcome> {
  const [group, topic, queueId] = [
    input.text('group'),
    input.text('topic'),
    input.integer('queueId'),
  ]
  await watch.start()
  const broker = brokerIn({ watch }, input)
  const { msgId, offset } = await skipMessage(admin, broker, { group, topic, queueId, ...how })
  const names = `-n ${shellWord(admin.nameServers.addresses.join(';'))}`
  const place = `-t ${shellWord(topic)} -b ${shellWord(broker.brokerName)} -q ${queueId}`
  const command = `agena dlq skip ${shellWord(group)} ${names} ${place} -o ${offset}`
  return { messageId: msgId, offset, command }
}
