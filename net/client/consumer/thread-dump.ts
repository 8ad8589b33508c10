/** The response to a request for the stacks of Java's threads: the work in progress. */

import process from 'node:process'
import { performance } from '../../../engine/base/real-timers.ts'
import { SECOND_MS } from '../../../engine/base/units.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { ListenerCall } from './listener-calls.ts'

/** These bound the size of a dump. */
const CALL_COUNT_MAX = 50
const MESSAGE_COUNT_MAX = 3
const LINE_LENGTH_MAX = 200

/**
 * Lists the oldest calls of the listener with their messages, and the resources that the process
 * waits for. It has no bodies. Brokers rely on the first line of a call to hide its messages from
 * users who may not read the topic (`broker/client-calls/readable-dump.ts`).
 * @param calls undefined for a consumer without a listener
 */
export function threadDumpOf(calls: readonly ListenerCall[] | undefined): string {
  const listener = calls === undefined ? ['This consumer has no listener.'] : callsLines(calls)
  return `${[...listener, '', processLine()].join('\n')}\n`
}

function callsLines(calls: readonly ListenerCall[]): string[] {
  const nowMs = performance.now()
  const oldest = calls.toSorted((a, b) => a.startedMs - b.startedMs).slice(0, CALL_COUNT_MAX)
  const shown = oldest.length < calls.length ? ', of which these are the oldest' : ''
  return [
    `Listener calls in progress: ${calls.length}${shown}`,
    ...oldest.flatMap((call) => ['', ...callLines(call, nowMs)]),
  ]
}

function callLines({ context, messages, startedMs }: ListenerCall, nowMs: number): string[] {
  const { brokerName, liteTopic, queueId, topic } = context.queue
  const seconds = ((nowMs - startedMs) / SECOND_MS).toFixed(1)
  const queue = liteTopic === undefined ? `queue ${queueId}` : `lite topic ${liteTopic}`
  const restCount = messages.length - MESSAGE_COUNT_MAX
  return [
    `for ${seconds} s: ${topic}, ${queue} on ${brokerName}`,
    ...messages.slice(0, MESSAGE_COUNT_MAX).map((pulled) => `  ${messageText(pulled)}`),
    ...(restCount > 0 ? [`  and ${restCount} more`] : []),
  ]
}

function messageText({ message }: PulledMessage): string {
  const { keys, messageId, queueOffset, reconsumeTimes } = message
  const text = `offset ${queueOffset}, id ${messageId}, attempt ${reconsumeTimes + 1}`
  return (keys.length === 0 ? text : `${text}, keys ${keys.join(' ')}`).slice(0, LINE_LENGTH_MAX)
}

function processLine(): string {
  const counts = new Map<string, number>()
  for (const name of process.getActiveResourcesInfo()) {
    counts.set(name, (counts.get(name) ?? 0) + 1)
  }
  const resources = [...counts].map(([name, count]) => `${name} ${count}`)
  return `Node.js ${process.version}, waits for: ${resources.join(', ')}`
}
