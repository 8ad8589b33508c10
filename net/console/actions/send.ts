/** Sends a test message. */
import type { SentMessage } from '../action-answers.ts'
import type { Actions } from '../api.ts'
import type { Input } from '../input.ts'
import type { Workspace } from '../workspace.ts'

export const sendActions: Actions = {
  send: (workspace, input) => send(workspace, input),
}

async function send(workspace: Workspace, input: Input): Promise<SentMessage> {
  const topic = input.text('topic')
  const message = {
    topic,
    body: input.text('body'),
    liteTopic: input.optionalText('liteTopic'),
    tags: input.optionalText('tags'),
    keys: input.optionalText('keys')?.trim().split(/\s+/),
  }
  // A producer would create a misspelled topic.
  await workspace.admin.topics.route(topic)
  await using producer = await workspace.startProducer()
  const { messageId, status } = await producer.send(message)
  return { topic, messageId, status }
}
