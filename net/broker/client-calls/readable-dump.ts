/**
 * The thread dump of Agena's client names the ids and keys of messages, in one paragraph for each
 * call of the listener (`client/consumer/thread-dump.ts`). The dumps of other clients name none.
 */
import { ConsumerRunningInfo } from '../../protocol/consumer-running-info.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'

const HEADING = 'Listener calls in progress'
const PARAGRAPH = /(?=\n\n(?:for [\d.]+ s: |Node\.js v))/
const CALL = /^\n\nfor [\d.]+ s: ([^,]+),/

/** The running info of a consumer, without the messages of topics that a user may not read. */
export function withReadableDump(body: Buffer, mayRead: (topic: string) => boolean): Buffer {
  if (!body.includes(HEADING)) return body
  const info = decodeBody(ConsumerRunningInfo, body)
  const topics = info.subscriptionSet.map(({ topic }) => topic).filter((one) => !isRetry(one))
  const paragraphs = info.jstack?.split(PARAGRAPH).map((paragraph) => {
    const [start, name] = CALL.exec(paragraph) ?? []
    if (name === undefined || originsOf(name, topics).every(mayRead)) return paragraph
    return `${start} with messages that you may not read`
  })
  return encodeBody(ConsumerRunningInfo, { ...info, jstack: paragraphs?.join('') })
}

/** A dump has names without their namespace, and a retry may be of any subscribed topic. */
function originsOf(name: string, subscribed: readonly string[]): readonly string[] {
  const origins = subscribed.filter((topic) => {
    return isRetry(name) || topic === name || topic.endsWith(`%${name}`)
  })
  return origins.length > 0 ? origins : [name]
}

function isRetry(topic: string): boolean {
  return topic.startsWith(RETRY_PREFIX)
}
