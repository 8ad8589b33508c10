/** Hooks that record traces. RocketMQ: `SendMessageTraceHookImpl`,
 *  `ConsumeMessageTraceHookImpl`. */

import { systemClock } from '../../../engine/base/real-timers.ts'
import { KEY_SEPARATOR, PropertyName } from '../../../engine/format/message-const.ts'
import type {
  ConsumeHook,
  ConsumeHookContext,
  SendContext,
  SendHook,
  SentMessage,
} from '../instance/hooks.ts'
import type { Message, ReceivedMessage } from '../message/message.ts'
import { withoutNamespace } from '../message/namespace.ts'
import {
  type BeforeConsumeEvent,
  DEFAULT_REGION,
  type PublishEvent,
  type TraceEvent,
} from './trace-record.ts'

type Append = (event: TraceEvent) => void

/** Fields of an event in which the messages of a batch differ. */
type SentFacts = Pick<PublishEvent, 'bodyBytes' | 'keys' | 'messageId' | 'offsetMessageId' | 'tags'>

/** Separates the ids of a batch. */
const ID_SEPARATOR = ','

/** Records each send with an answer, unless its broker wants no traces. */
export function sendTraceHook(traceTopic: string, append: Append): SendHook {
  const startedAtMs = new WeakMap<SendContext, number>()
  return {
    name: 'message trace',
    before: (context) => {
      startedAtMs.set(context, systemClock())
    },
    after: (context, { sent }) => {
      const timestampMs = startedAtMs.get(context)
      if (sent === undefined || timestampMs === undefined || !sent.isTraceOn) return
      if (context.topic.startsWith(traceTopic)) return
      const common = {
        type: 'Pub',
        timestampMs,
        regionId: sent.regionId,
        group: withoutNamespace(context.group),
        topic: withoutNamespace(context.topic),
        brokerAddress: context.brokerAddress,
        costMs: systemClock() - timestampMs,
        kind: context.kind,
        isSuccess: sent.status === 'SEND_OK',
      } as const
      for (const message of sentMessages(context, sent)) append({ ...common, ...message })
    },
  }
}

/** Records the start and end of each listener's call, unless the broker wants no traces. */
export function consumeTraceHook(nextId: () => string, append: Append): ConsumeHook {
  const begun = new WeakMap<ConsumeHookContext, BeforeConsumeEvent>()
  return {
    name: 'message trace',
    before: (context) => {
      const traced = context.messages.filter(
        ({ properties }) => properties.get(PropertyName.TRACE_SWITCH) !== 'false',
      )
      const last = traced.at(-1)
      if (last === undefined) return
      // Messages of a batch have no region. Java's client does not trace them.
      const regionId = last.properties.get(PropertyName.MSG_REGION) ?? DEFAULT_REGION
      const event: BeforeConsumeEvent = {
        type: 'SubBefore',
        timestampMs: systemClock(),
        regionId,
        group: withoutNamespace(context.group),
        topic: withoutNamespace(traced[0]!.topic),
        requestId: nextId(),
        messages: traced.map(consumedOf),
      }
      begun.set(context, event)
      append(event)
    },
    after: (context, { isSuccess, returned }) => {
      const before = begun.get(context)
      if (before === undefined) return
      const nowMs = systemClock()
      append({
        ...before,
        type: 'SubAfter',
        timestampMs: nowMs,
        costMs: Math.floor((nowMs - before.timestampMs) / context.messages.length),
        isSuccess,
        returned,
      })
    },
  }
}

/**
 * Fields for each message of a send. Java traces a batch as one message whose id is the list of all
 * ids: no message can be found by its own id, and the trace of a large batch is too long to send.
 */
function sentMessages(
  { bodyBytes, messages }: SendContext,
  { messageId, offsetMessageId }: SentMessage,
): readonly SentFacts[] {
  const [only] = messages
  if (messages.length <= 1) {
    const keys = only === undefined ? undefined : keysOf(only)
    return [{ messageId, offsetMessageId, tags: only?.tags, keys, bodyBytes }]
  }
  const ids = messageId.split(ID_SEPARATOR)
  const offsetIds = offsetMessageId.split(ID_SEPARATOR)
  return messages.map((message, at) => ({
    messageId: ids[at]!,
    // A broker that stores a batch as one record returns one id for all its messages.
    offsetMessageId: offsetIds[at] ?? offsetIds[0]!,
    tags: message.tags,
    keys: keysOf(message),
    bodyBytes: Buffer.byteLength(message.body),
  }))
}

function keysOf({ keys }: Message): string | undefined {
  const text = typeof keys === 'object' ? keys.join(KEY_SEPARATOR) : keys
  return text === '' ? undefined : text
}

function consumedOf(message: ReceivedMessage): BeforeConsumeEvent['messages'][number] {
  const { messageId, properties, reconsumeTimes } = message
  return { messageId, reconsumeTimes, keys: properties.get(PropertyName.KEYS) }
}
