import type { MessageTypeName } from '../../grpc/protocol/messages.ts'
import type { Topic } from '../topics/topic.ts'
import { acceptedMessageType } from '../topics/topic-attributes.ts'

/** As many as remoting clients ask for. */
export const NEW_TOPIC_QUEUES = 4
/** Priorities need a topic of their own, because they select its queues. */
const MIXED: readonly MessageTypeName[] = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION']
const ALL: readonly MessageTypeName[] = [...MIXED, 'PRIORITY']

/** @param topic undefined when this broker does not have it: the one that gets a message decides */
export function acceptedTypesOf(topic: Topic | undefined): readonly MessageTypeName[] {
  if (topic === undefined) return ALL
  const type = acceptedMessageType(topic.config)
  return type === 'MIXED' ? MIXED : [ALL.find((name) => name === type) ?? 'UNSPECIFIED']
}
