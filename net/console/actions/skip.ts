/** Makes a dead letter of the message that blocks a queue: first a preview, then the skip. */
import { skipMessage } from '../../client/admin/skip-message.ts'
import type { SkipOutcome } from '../action-answers.ts'
import type { Actions } from '../api.ts'
import type { Input } from '../input.ts'
import { shellWord } from '../text/shell-word.ts'
import type { Workspace } from '../workspace.ts'
import { brokerIn } from './pending.ts'

export const skipActions: Actions = {
  'preview-skip': (workspace, input) => skip(workspace, input, { isDryRun: true }),
  // With the offset of the preview, a second click skips no second message.
  skip: (workspace, input) => skip(workspace, input, { offset: input.integer('offset') }),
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
